#!/bin/bash
# check-extensions.sh - checks that a type is extended only in the directory that declares it. Exits 1 otherwise.
#
# Three kinds of extension may be elsewhere:
# - An extension whose members are all private or fileprivate, because it is a detail of its file.
# - A protocol conformance, which can be next to the protocol.
# - An extension in a higher module, because the type's own module cannot import that module. This does not apply to the types of Sources/Node.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/.."
mapfile -t files < <(find Sources -name '*.swift' | sort)
perl -0777 -ne '
  my ($directory, $module, $layer) = $ARGV =~ m{^((Sources/([^/]+)/[^/]+).*)/};
  while (/^((?:@?\w+ )*)(?:struct|class|enum|actor|protocol) (\w+)/mg) {
    my ($modifiers, $type) = ($1, $2);
    $home{$module}{$type} = $directory;
    push @{ $exported{$type} }, $directory if $modifiers =~ /public|package/;
  }
  while (/^extension (\w+)[\w.]*(?: where [^{]*)? \{(\n.*?^\}|[^\n]*\}$)/msg) {
    my ($type, $body, $line) = ($1, $2, 1 + (substr($_, 0, $-[0]) =~ tr/\n//));
    next unless grep { !/private / } $body =~ /^(?: {4}| )((?:@?\w+ )*(?:func|var|let|init|subscript|struct|enum|typealias))\b/mg;
    push @extensions, [$type, $module, $directory, "$ARGV:$line"];
  }
  END {
    for (@extensions) {
      my ($type, $module, $directory, $place) = @$_;
      my @others = @{ $exported{$type} // [] };
      my $home = $home{$module}{$type} // (@others == 1 && $others[0] =~ m{^Sources/Node/} ? $others[0] : $directory);
      next if $home eq $directory;
      print "$place: error: $type is declared in $home. Move the extension there, or make its members fileprivate.\n";
      $? = 1;
    }
  }
' -- "${files[@]}"
