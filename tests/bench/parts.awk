# SPDX-License-Identifier: GPL-2.0-or-later
# Of some pauses, a line each as pause.awk writes them, part by part: the one that is nearest to
# MEDIAN, and the median of each part. Last, what would be left of them if Ferry's programs took no
# time at all, to start or to work.
function middle(what,  v, i, j, ms) {
	for (i = 1; i <= NR; i++) {
		ms = took[i, what] + 0
		for (j = i; j > 1 && v[j - 1] > ms; j--) v[j] = v[j - 1]
		v[j] = ms
	}
	return (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2
}
BEGIN { left = "all but Ferry's own parts" }
{
	sum = 0
	n = split($0, part, "; ")
	for (i = 1; i <= n; i++) {
		ms = part[i] + 0
		sub(/^[0-9-]+ /, "", part[i])
		if (!(part[i] in seen)) seen[order[++parts] = part[i]]
		took[NR, part[i]] = ms
		sum += ms
		if (part[i] !~ /^(ferry-|token|start of the agent)/) took[NR, left] += ms
	}
	off = sum > median ? sum - median : median - sum
	if (NR == 1 || off < best) { best = off; one = NR }
}
END {
	order[++parts] = left
	for (i = 1; i <= parts; i++)
		printf "# %7d %7d %s\n", took[one, order[i]], middle(order[i]), order[i]
}
