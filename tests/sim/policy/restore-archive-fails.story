# Writes are not stopped for an archive that is behind, and go on if the last piece cannot be stored.
cluster A B X
        install A B
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
14s     expect serves A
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
        | 11.00 - feature level 6 is in force
        archive A fails
        restore B
+1s     expect serves A for 25s
        | 14.01 - sync {A}, acks 0
        | 14.01 A its commits wait for 0 acknowledgements
        | 14.01 B receives no more
        | 14.02 B dbworker ends
        | 14.04 B server dies
        | 14.34 B server starts in place
        | 14.34 B dbworker starts
        expect outcome were not archived in time within 10s
        | 44.35 - request: failed: the last writes on A were not archived in time
        expect sync A B within 10s
        | 45.35 - B is to be rebuilt: a restore left it with data that is not the cluster's
        | 45.35 B is rebuilt from A
        | 45.35 B dbworker ends
        | 45.39 B server dies
        | 45.89 B dbworker starts
        | 45.89 B its rebuild ends
        | 45.89 B server starts in place
        | 45.89 - B is no longer rebuilt
        | 46.01 B receives from A and acknowledges
        | 46.01 A its commits wait for 1 acknowledgement
        | 46.02 - sync {A B}, acks 1
        archive A works
        mark
        restore B
        expect closed A within 3s
        | 46.11 - sync {A}, acks 0
        | 46.11 A its commits wait for 0 acknowledgements
        | 46.11 B receives no more
        | 46.12 B dbworker ends
        | 46.14 B server dies
        | 46.44 B server starts in place
        | 46.44 B dbworker starts
        | 46.60 A closes
        | 46.60 - nobody serves
        archive A fails
        expect serves A within 4s
        | 50.10 - request: failed: the last writes on A were not archived in time
        | 50.10 A has the address no more
        | 50.10 A opens
        | 50.11 A has the address
        | 50.11 - A serves
        expect changes 0
        expect sync A B within 10s
        | 51.11 - B is to be rebuilt: a restore left it with data that is not the cluster's
        | 51.11 B is rebuilt from A
        | 51.11 B dbworker ends
        | 51.14 B server dies
        | 51.64 B dbworker starts
        | 51.64 B its rebuild ends
        | 51.64 B server starts in place
        | 51.64 - B is no longer rebuilt
        | 51.87 B receives from A and acknowledges
        | 51.87 A its commits wait for 1 acknowledgement
        | 51.88 - sync {A B}, acks 1
