# A and B are copies of one server. A has the first start, and is lost before B has its epoch record, which says how epochs and
# timelines are related. B is forced: its timeline must be another all the same.
cluster A B X postgresql rejoin-auto
        had-data A 10
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        quiet
        runs-already A writable
        | 0.00 A server starts in place
        | 0.00 A opens
        runs-already B from A
        | 0.00 B server starts in place
        kill server A
        | 0.00 A server dies, open
        kill server B
        | 0.00 B server dies
        fails B follow
        expect serves A within 5s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A begins timeline 2
        | 1.43 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 A has the address
        | 1.44 - A serves
        busy
+1s     off A
        | 2.44 A is off
        | 2.44 - nobody serves
        works B
        expect leader B within 5s
        | 3.91 B leads term 2
+1s     failover to B old-primary-is-off
        expect serves B within 3s
        | 4.91 - failover to B is asked for
        | 4.91 - request: done
        | 4.91 - primary B, epoch 2 (forced)
        | 4.91 - sync {B}, acks 0
        | 4.92 B begins timeline 3
        | 4.92 B has the record of epoch 2 written
        | 4.92 - the record of epoch 2 is committed
        | 4.92 B opens
        | 4.93 B has the address
        | 4.93 - B serves
+1s     on A
        | 5.93 A is on
        expect aside A within 3s
        | 6.41 A server starts in place
        | 7.41 - A is to be rebuilt
        expect sync B A within 12s
        | 7.41 A is rebuilt from B
        | 7.41 A dbworker ends
        | 7.44 A server dies
        | 7.94 A dbworker starts
        | 7.94 A its rebuild ends
        | 7.94 A server starts in place
        | 7.96 - A is no longer rebuilt
        | 8.16 A receives from B and acknowledges
        | 8.17 B its commits wait for 1 acknowledgement
        | 8.17 - nobody serves
        | 8.17 - B serves
        | 8.18 - sync {B A}, acks 1
