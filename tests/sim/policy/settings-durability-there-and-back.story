# An operator lets commits wait for nobody, and takes that back. Not before every member can read it; and afterwards a failover loses
# nothing, though the files never changed.
cluster A B X
        install A B
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 9s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 A its commits wait for 1 acknowledgement
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
        set durability available refused
+12s    set durability available
        | 11.00 - feature level 6 is in force
        expect acks 0 within 1s
        | 13.44 - sync {A}, acks 0
        expect sync A for 5s
        | 13.45 A its commits wait for 0 acknowledgements
        unset durability
        expect sync A B within 2s
        | 18.45 A its commits wait for 1 acknowledgement
        | 18.68 - sync {A B}, acks 1
+1s     off A
        | 19.68 A is off
        | 19.68 - nobody serves
        expect serves B within 3s
        | 20.60 B receives no more
        | 20.61 B leads term 2
        | 20.61 - primary B, epoch 2 (failover)
        | 20.61 - sync {B}, acks 0
        | 20.61 B has the record of epoch 2 written
        | 20.61 - the record of epoch 2 is committed
        | 20.62 B opens
        | 20.62 B has the address
        | 20.62 - B serves
        expect change failover
