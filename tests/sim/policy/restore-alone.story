# A single node stops writes first. An interrupted swap is repaired by running the command again.
cluster A
        install A
        on A
        | 0.00 A is on
14s     expect serves A
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 - primary A, epoch 1 (first start)
        | 1.41 - sync {A}, acks 0
        | 1.41 A has the record of epoch 1 written
        | 1.42 - the record of epoch 1 is committed
        | 1.42 A opens
        | 1.42 A has the address
        | 1.42 - A serves
        | 11.00 - feature level 6 is in force
        restore A
        expect change restore within 3s
        | 14.20 A closes
        | 14.20 - nobody serves
        | 14.40 A has the address no more
        | 14.40 A leads no more
        | 14.40 A leads term 2
        | 14.42 A dbworker ends
        | 14.44 A server dies
        | 14.74 A server starts in place
        | 14.74 A dbworker starts
        | 14.75 - request: done
        | 14.75 - primary A, epoch 2 (restore)
        | 14.75 - sync {A}, acks 0
        expect serves A within 1s
        | 14.75 A has the record of epoch 2 written
        | 14.75 - the record of epoch 2 is committed
        | 14.75 A opens
        | 14.76 A has the address
        | 14.76 - A serves
        restore A
        expect down A within 3s
        | 14.90 A closes
        | 14.90 - nobody serves
        | 15.00 A has the address no more
        | 15.00 A leads no more
        | 15.00 A leads term 3
        | 15.02 A dbworker ends
        | 15.04 A server dies
        restore A killed
        expect says A run mhactl restore --over there again within 2s
        | 15.20 - request: failed: the command on A ended before the restored data was in place
        restore A
        expect serves A within 5s
        | 15.54 A server starts in place
        | 15.54 A dbworker starts
        | 15.55 - request: done
        | 15.55 - primary A, epoch 3 (restore)
        | 15.55 - sync {A}, acks 0
        | 15.55 A has the record of epoch 3 written
        | 15.55 - the record of epoch 3 is committed
        | 15.55 A opens
        | 15.56 A has the address
        | 15.56 - A serves
