# The command dies before the swap, and in the middle of it. Then its host is lost while writes are stopped.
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
        restore B
        restore B killed
        expect outcome ended before the restored data was in place within 1s
        | 14.01 - sync {A}, acks 0
        | 14.01 A its commits wait for 0 acknowledgements
        | 14.01 B receives no more
        | 14.01 - request: failed: the command on B ended before the restored data was in place
        expect sync A B within 10s
        | 14.01 B receives from A and acknowledges
        | 14.01 A its commits wait for 1 acknowledgement
        | 14.02 - sync {A B}, acks 1
        restore B
        expect down B within 2s
        | 14.11 - sync {A}, acks 0
        | 14.11 A its commits wait for 0 acknowledgements
        | 14.11 B receives no more
        | 14.12 B dbworker ends
        | 14.14 B server dies
        restore B killed
        expect aside B within 3s
        | 14.20 - request: failed: the command on B ended before the restored data was in place
        | 15.20 - B is to be rebuilt: a restore left it with data that is not the cluster's
        expect sync A B within 10s
        | 15.20 B is rebuilt from A
        | 15.73 B dbworker starts
        | 15.73 B its rebuild ends
        | 15.73 B server starts in place
        | 15.75 - B is no longer rebuilt
        | 15.75 B receives from A and acknowledges
        | 15.76 A its commits wait for 1 acknowledgement
        | 15.76 - sync {A B}, acks 1
        restore B
        expect closed A within 3s
        | 15.81 - sync {A}, acks 0
        | 15.81 A its commits wait for 0 acknowledgements
        | 15.81 B receives no more
        | 15.82 B dbworker ends
        | 15.84 B server dies
        | 16.14 B server starts in place
        | 16.14 B dbworker starts
        | 16.30 A closes
        | 16.30 - nobody serves
        off B
        | 16.30 B is off
+100ms  expect serves A within 5s
        | 16.50 A has the address no more
        | 19.50 - request: failed: B is unreachable
        | 19.50 A leads no more
        | 19.51 A leads term 2
        | 19.51 - primary A, epoch 2 (restart)
        | 19.51 A has the record of epoch 2 written
        | 19.52 - the record of epoch 2 is committed
        | 19.52 A opens
        | 19.52 A has the address
        | 19.52 - A serves
        on B
        | 19.52 B is on
        expect aside B within 5s
        | 19.93 B server starts in place
        | 20.53 - B is to be rebuilt: a restore left it with data that is not the cluster's
        expect sync A B within 10s
        | 20.95 B is rebuilt from A
        | 20.95 B dbworker ends
        | 20.98 B server dies
        | 21.48 B dbworker starts
        | 21.48 B its rebuild ends
        | 21.48 B server starts in place
        | 21.49 - B is no longer rebuilt
        | 21.51 B receives from A and acknowledges
        | 21.51 A its commits wait for 1 acknowledgement
        | 21.52 - sync {A B}, acks 1
