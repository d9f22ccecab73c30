# A host's file names another site, then none. Once its agent has restarted, the sync set follows.
cluster A B C mysql east=AB west=C write=50ms
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
13s     expect sync A C
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.44 C server starts in place
        | 1.46 - primary A, epoch 1 (first start)
        | 1.46 - sync {A}, acks 0
        | 1.46 A has the record of epoch 1 written
        | 1.46 B receives from A and acknowledges
        | 1.46 - the record of epoch 1 is committed
        | 1.46 A opens
        | 1.47 A its commits wait for 1 acknowledgement
        | 1.47 A has the address
        | 1.47 - A serves
        | 1.47 - sync {A B}, acks 1
        | 1.49 C receives from A
        | 1.50 - sync {A B C}, acks 1
        | 1.52 C receives no more
        | 1.53 C receives from A and acknowledges
        | 11.00 - feature level 6 is in force
        | 11.01 B receives no more
        | 11.02 B receives from A
        | 11.23 - sync {A C}, acks 1
        site B north
        expect sync A C for 1s
        kill agent B
        | 14.00 B agent ends
        expect sync A B C within 3s
        | 14.00 B dbworker ends
        | 14.10 B agent starts
        | 14.10 B dbworker starts
        | 14.20 B receives no more
        | 14.27 B receives from A
        | 14.27 - sync {A C B}, acks 1
        site B none
        kill agent B
        | 14.27 B agent ends
        expect sync A C within 3s
        | 14.27 B dbworker ends
        | 14.37 B agent starts
        | 14.37 B dbworker starts
        | 14.38 B receives no more
        | 14.38 B receives from A
        | 14.48 - sync {A C}, acks 1
        expect sync A C for 3s
