#!/bin/bash
# database.sh - builds an initramfs that adds Debian's PostgreSQL and a generated table to the lab's guest, and prints its path.
#
# The guest keeps all files in memory, like a server's page cache. It reads the table into PostgreSQL's buffers, prints DATABASE, and then
# runs ten transactions per second. It needs 768 MiB. Debian packages: postgresql wamerican, and those of build.sh.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
die() { echo "Lab/guest/database.sh: $*" >&2; exit 1; }
rows=400000
programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
[[ -x $programs/initdb && -r /usr/share/dict/american-english ]] || die "PostgreSQL or the word list is missing; run: Lab/setup.sh bench"
guest=$("$here/build.sh")
initrd=$guest/database-$(cat "$0" "$programs/postgres" | sha256sum | cut -c 1-12).zst
[ ! -e "$initrd" ] || { echo "$initrd"; exit; }

root=$(mktemp -d /var/tmp/apus-database.XXXXXX)
trap 'rm -rf "$root" "$initrd.$$"' EXIT
chmod 755 "$root"
install -d -o nobody "$root/data"
as_nobody() { env -C / setpriv --reuid nobody --regid nogroup --clear-groups "$@"; }
as_nobody "$programs/initdb" --no-sync --no-locale --encoding UTF8 --auth trust "$root/data" >/dev/null
printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '/data'" "dynamic_shared_memory_type = sysv" "jit = off" \
  "timezone = 'GMT'" "log_timezone = 'GMT'" >>"$root/data/postgresql.conf"
# Each row has a UUID, twelve dictionary words, an amount and a date.
as_nobody "$programs/postgres" --single -j -F -D "$root/data" -c exit_on_error=on -c log_checkpoints=off -c wal_level=minimal -c max_wal_senders=0 postgres >/dev/null <<SQL
CREATE TEMP TABLE words (id serial PRIMARY KEY, word text);
COPY words (word) FROM '/usr/share/dict/american-english';
CREATE TABLE orders AS SELECT id, gen_random_uuid() AS customer,
    (SELECT string_agg((SELECT word FROM words WHERE words.id = pick), ' ')
     FROM (SELECT 1 + (random() * (SELECT max(id) - 1 FROM words))::int AS pick FROM generate_series(id, id + 11)) AS picks) AS note,
    round((random() * 1000)::numeric, 2) AS amount, date '2020-01-01' + (random() * 2000)::int AS day
  FROM generate_series(1, $rows) AS id;
ALTER TABLE orders ADD PRIMARY KEY (id);
CREATE INDEX ON orders (customer);
CREATE EXTENSION pg_prewarm;
SQL

mkdir "$root"/{etc,apus}
echo 'nobody:x:65534:65534::/data:/bin/sh' >"$root/etc/passwd"
cat >"$root/data/load.sql" <<SQL
\\set id random(1, $rows)
UPDATE orders SET amount = amount + 1 WHERE id = :id RETURNING note;
SQL
cat >"$root/apus/database" <<SCRIPT
#!/bin/sh
chmod 666 /dev/null /dev/urandom
su nobody -c "export PATH=$programs:/bin PGHOST=/data PGDATABASE=postgres; pg_ctl -s -w -t 600 -D /data -l /data/log start &&
  psql -qc \"SELECT pg_prewarm('orders'), pg_prewarm('orders_pkey'), pg_prewarm('orders_customer_idx')\" && echo DATABASE &&
  exec pgbench -n -f /data/load.sql -R 10 -L 1000 -T 86400" || cat /data/log
SCRIPT
chmod 755 "$root/apus/database"
files=("$programs"/{postgres,pg_ctl,psql,pgbench} "$programs"/../lib/{pg_prewarm,plpgsql}.so)
mapfile -t libraries < <(ldd "${files[@]}" | grep -oP '(=> |^\t)\K/\S+' | sort -u)
version=${programs%/bin}
cp --parents -Lr -t "$root" "${files[@]/bin\/..\//}" "${libraries[@]}" "/usr/share/postgresql/${version##*/}" /usr/share/zoneinfo/GMT
{ cat "$guest/initrd.zst"; (cd "$root" && find . | LC_ALL=C sort | cpio -o -H newc --quiet | zstd -q -1); } >"$initrd.$$"
chmod 644 "$initrd.$$"
mv "$initrd.$$" "$initrd"
echo "$initrd"
