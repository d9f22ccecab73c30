# The primary's host fails. Its neighbour is not in the sync set, but holds everything and takes over. One that is behind is passed over,
# and the new primary opens once it has caught up: https://github.com/openark/orchestrator/pull/766
cluster A B C D X east=AB west=CD north=X rejoin-auto write=50ms
        on A B C D X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        | 0.00 D is on
        | 0.00 X is on
13s     expect sync A C
        | 1.04 A leads term 1
        | 1.46 A server starts in place
        | 1.47 B server starts in place
        | 1.48 C server starts in place
        | 1.48 D server starts in place
        | 1.52 - primary A, epoch 1 (first start)
        | 1.52 - sync {A}, acks 0
        | 1.52 A has the record of epoch 1 written
        | 1.52 B receives from A and acknowledges
        | 1.54 C receives from A and acknowledges
        | 1.54 D receives from A and acknowledges
        | 1.54 - the record of epoch 1 is committed
        | 1.54 A opens
        | 1.55 C receives no more
        | 1.55 D receives no more
        | 1.55 A its commits wait for 1 acknowledgement
        | 1.55 A has the address
        | 1.55 - A serves
        | 1.57 C receives from A
        | 1.57 D receives from A
        | 1.59 - sync {A B}, acks 1
        | 11.06 - feature level 6 is in force
        | 11.17 - sync {A B C}, acks 1
        | 11.19 C receives no more
        | 11.20 C receives from A and acknowledges
        | 11.22 B receives no more
        | 11.22 B receives from A
        | 11.24 - sync {A C}, acks 1
        two-sites always
        off A
        | 13.00 A is off
        | 13.00 - nobody serves
        expect serves B within 1500ms
        | 14.02 C receives no more
        | 14.03 D receives no more
        | 14.04 B receives no more
        | 14.05 C leads term 2
        | 14.07 C leads no more
        | 14.10 B leads term 3
        | 14.14 - primary B, epoch 3 (failover)
        | 14.14 - sync {B C}, acks 1
        | 14.15 B has the record of epoch 3 written
        | 14.15 B its commits wait for 1 acknowledgement
        | 14.17 C receives from B and acknowledges
        | 14.17 D receives from B
        | 14.17 - the record of epoch 3 is committed
        | 14.19 B opens
        | 14.20 B has the address
        | 14.20 - B serves
        expect sync B C
        on A
        | 14.20 A is on
        expect follows A within 5s
        | 14.60 A server starts to follow
        | 14.62 A receives from B
+2s     replication to A 200ms
+1s     off B
        | 17.62 B is off
        | 17.62 - nobody serves
        expect serves any within 2500ms
        | 18.68 C receives no more
        | 18.68 D receives no more
        | 18.69 A receives no more
        | 18.70 C leads term 4
        | 18.75 - primary C, epoch 4 (failover)
        | 18.75 - sync {C}, acks 0
        | 18.75 C has the record of epoch 4 written
        | 18.75 D receives from C and acknowledges
        | 18.77 A receives from C and acknowledges
        | 18.77 - the record of epoch 4 is committed
        | 18.77 A receives no more
        | 18.78 C its commits wait for 1 acknowledgement
        | 18.80 A receives from C
        | 18.80 - sync {C D}, acks 1
        | 19.04 - sync {C D A}, acks 1
        | 19.06 A receives no more
        | 19.07 A receives from C and acknowledges
        | 19.08 D receives no more
        | 19.08 D receives from C
        | 19.11 - sync {C A}, acks 1
        | 19.11 C opens
        | 19.12 C has the address
        | 19.12 - C serves
        expect serves C for 2s
        expect sync A C
