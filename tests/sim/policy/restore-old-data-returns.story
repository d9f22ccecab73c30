# C was away, and all that it has is also in the restored data. It is still not promoted, but rebuilt.
cluster A B C postgresql available=60s
        install A B C
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
14s     expect serves A
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A begins timeline 2
        | 1.43 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - C is to be rebuilt
        | 2.43 B is rebuilt from A
        | 2.43 C is rebuilt from A
        | 2.43 B dbworker ends
        | 2.43 C dbworker ends
        | 2.46 B server dies
        | 2.46 C server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.96 C dbworker starts
        | 2.96 C its rebuild ends
        | 2.96 C server starts in place
        | 2.97 - B is no longer rebuilt
        | 2.97 - C is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 C receives from A and acknowledges
        | 11.00 - feature level 6 is in force
        off C
        | 14.00 C is off
40s     restore B
        expect serves B within 3s
        | 40.00 B receives no more
        | 40.02 B dbworker ends
        | 40.04 B server dies
        | 40.34 B server starts in place
        | 40.34 B begins timeline 4000
        | 40.34 B dbworker starts
        | 40.35 A closes
        | 40.35 - nobody serves
        | 40.50 A has the address no more
        | 40.50 A leads no more
        | 40.50 A server dies
        | 40.50 B leads term 2
        | 40.51 - request: done
        | 40.51 - primary B, epoch 2 (restore)
        | 40.51 - sync {B}, acks 0
        | 40.51 B begins timeline 4002
        | 40.52 B has the record of epoch 2 written
        | 40.52 - the record of epoch 2 is committed
        | 40.52 B opens
        | 40.52 B has the address
        | 40.52 - B serves
        on C
        | 40.52 C is on
+500ms  off B
        | 40.91 A server starts in place
        | 40.93 C server starts in place
        | 41.02 B is off
        | 41.02 - nobody serves
+2s     expect serves none for 10s
        | 42.51 A leads term 3
        on B
        | 53.02 B is on
        expect serves B within 5s
        | 53.51 B server starts in place
        | 53.53 A leads no more
        | 54.51 B leads term 4
        | 54.52 - primary B, epoch 4 (restart)
        | 54.52 - sync {B}, acks 0
        | 54.52 B begins timeline 4004
        | 54.52 B has the record of epoch 4 written
        | 54.52 - the record of epoch 4 is committed
        | 54.53 B opens
        | 54.53 B has the address
        | 54.53 - B serves
        expect aside C within 5s
        | 55.53 - A is to be rebuilt: a restore left it with data that is not the cluster's
        | 55.53 A is rebuilt from B
        | 55.53 A dbworker ends
        | 55.53 - C is to be rebuilt: a restore left it with data that is not the cluster's
        expect follows C within 15s
        | 55.53 C is rebuilt from B
        | 55.53 C dbworker ends
        | 55.56 A server dies
        | 55.56 C server dies
        | 56.06 A dbworker starts
        | 56.06 A its rebuild ends
        | 56.06 A server starts in place
        | 56.06 C dbworker starts
        | 56.06 C its rebuild ends
        | 56.06 C server starts in place
        | 56.07 - A is no longer rebuilt
        | 56.07 - C is no longer rebuilt
        | 56.26 A receives from B and acknowledges
        | 56.26 C receives from B and acknowledges
