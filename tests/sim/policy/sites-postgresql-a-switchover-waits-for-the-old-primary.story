# PostgreSQL stops writes by shutting down. The old primary is the only host in its site, so the new one opens once that follows.
cluster A B X postgresql east=A west=B north=X start=2s write=50ms
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
15s     expect sync A B
        | 1.04 A leads term 1
        | 3.06 A server starts in place
        | 3.08 B server starts in place
        | 3.12 - primary A, epoch 1 (first start)
        | 3.12 - sync {A}, acks 0
        | 3.12 A begins timeline 2
        | 3.12 A has the record of epoch 1 written
        | 3.15 - the record of epoch 1 is committed
        | 3.15 A opens
        | 3.15 A has the address
        | 3.15 - A serves
        | 3.17 - B is to be rebuilt
        | 4.11 B is rebuilt from A
        | 4.11 B dbworker ends
        | 4.14 B server dies
        | 4.64 B dbworker starts
        | 4.64 B its rebuild ends
        | 4.64 B server starts in place
        | 4.68 - B is no longer rebuilt
        | 4.89 B receives from A and acknowledges
        | 4.90 A its commits wait for 1 acknowledgement
        | 4.90 - nobody serves
        | 4.90 - A serves
        | 4.96 - sync {A B}, acks 1
        | 11.06 - feature level 6 is in force
        expect serves A
        two-sites always
        mark
        switchover to B
        expect serves B within 4s
        | 15.02 - switchover to B is asked for
        | 15.04 - nobody serves
        | 15.04 A has the address no more
        | 15.06 A server dies, open
        | 15.06 B receives no more
        | 15.06 A leads no more
        | 15.09 B leads term 2
        | 15.13 - primary B, epoch 2 (switchover)
        | 15.13 - sync {B}, acks 0
        | 15.14 B begins timeline 3
        | 15.14 B has the record of epoch 2 written
        | 15.16 - request: done
        | 15.16 - the record of epoch 2 is committed
        | 17.14 A server starts in place
        | 17.17 A receives from B and acknowledges
        | 17.22 - sync {B A}, acks 1
        | 17.22 B its commits wait for 1 acknowledgement
        | 17.22 B opens
        | 17.22 B has the address
        | 17.22 - B serves
        expect sync A B
+1s     expect gap 2600ms
