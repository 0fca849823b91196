skip resource good { resource good { nonsense } }
resource unclosed { net {
# resource good {
resource "good" {
	handlers { fence-peer "echo \"}\" # resource x {"; }	# }
	meta-disk internal;
	on a { device minor 1; disk /dev/a; address 192.0.2.1:7789; }
	on b { device minor 5; disk /dev/b; address 192.0.2.2:7789; }
}
resource closed-early { } net { protocol C; } }
resource templated { template-file "nodes.tpl"; }
