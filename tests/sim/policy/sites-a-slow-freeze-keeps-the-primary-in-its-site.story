# The primary's host fails, and the one member of the sync set needs more than a second to stop its receiver, as MariaDB does when that dials
# the dead source. The neighbour cannot be promoted before it has heard that position, so it is waited for from then on.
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
        fails C freeze
        off A
        | 13.00 A is off
        | 13.00 - nobody serves
+2800ms works C
        | 14.03 D receives no more
        | 14.04 B receives no more
        | 14.05 C leads term 2
        expect serves B within 3s
        | 15.83 C receives no more
        | 15.91 C leads no more
        | 15.94 B leads term 3
        | 15.99 - primary B, epoch 3 (failover)
        | 15.99 - sync {B C}, acks 1
        | 15.99 B has the record of epoch 3 written
        | 15.99 B its commits wait for 1 acknowledgement
        | 16.01 C receives from B and acknowledges
        | 16.01 D receives from B
        | 16.01 - the record of epoch 3 is committed
        | 16.04 B opens
        | 16.04 B has the address
        | 16.04 - B serves
        expect sync B C
