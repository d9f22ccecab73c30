# One host in each of three sites. After a failover the third is a little behind, and the first commit waits for it. For one that is far
# behind the opening waits only so long.
cluster A B C east=A west=B north=C rejoin-auto write=50ms
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
13s     expect sync A B
        | 1.04 A leads term 1
        | 1.46 A server starts in place
        | 1.48 B server starts in place
        | 1.48 C server starts in place
        | 1.52 - primary A, epoch 1 (first start)
        | 1.52 - sync {A}, acks 0
        | 1.52 A has the record of epoch 1 written
        | 1.54 B receives from A and acknowledges
        | 1.54 C receives from A and acknowledges
        | 1.54 - the record of epoch 1 is committed
        | 1.54 A opens
        | 1.55 A has the address
        | 1.55 - A serves
        | 1.57 C receives no more
        | 1.57 A its commits wait for 1 acknowledgement
        | 1.60 C receives from A
        | 1.60 - sync {A B}, acks 1
        | 11.06 - feature level 6 is in force
        two-sites always
        replication to C 200ms
+1s     off A
        | 14.00 A is off
        | 14.00 - nobody serves
        expect waits B in another site, has caught up within 2s
        | 14.97 B receives no more
        | 14.99 C receives no more
        | 15.00 B leads term 2
        | 15.04 - primary B, epoch 2 (failover)
        | 15.04 - sync {B}, acks 0
        | 15.04 B has the record of epoch 2 written
        | 15.06 C receives from B and acknowledges
        | 15.06 - the record of epoch 2 is committed
        expect serves B within 1500ms
        | 15.29 B its commits wait for 1 acknowledgement
        | 15.31 - sync {B C}, acks 1
        | 15.31 B opens
        | 15.32 B has the address
        | 15.32 - B serves
        expect sync B C
        on A
        | 15.32 A is on
        expect follows A within 5s
        | 15.75 A server starts to follow
        | 15.78 A receives from B
+2s     two-sites if-healthy
        replication to C 0ms
        replication to A 5s
+2s     off B
        | 19.78 B is off
        | 19.78 - nobody serves
        expect primary C within 2s
        | 20.78 C receives no more
        | 20.79 A receives no more
        | 20.80 C leads term 3
        | 20.84 - primary C, epoch 3 (failover)
        | 20.84 - sync {C}, acks 0
        expect serves C within 2s
        | 20.84 C has the record of epoch 3 written
        | 20.87 A receives from C and acknowledges
        | 20.87 - the record of epoch 3 is committed
        | 22.34 C opens
        | 22.35 C has the address
        | 22.35 - C serves
        expect acks 0
