# In maintenance a server is not killed for hanging, and not started, even by a new agent or after a reboot.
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
        maintenance A on refused
        maintenance B on
        expect sync A within 1s
        | 14.00 - B is to be drained: maintenance
        | 14.01 - sync {A}, acks 0
+1s     stop server B 50s
        | 14.01 A its commits wait for 0 acknowledgements
        | 14.01 B receives no more
        | 14.01 B receives from A
+40s    kill agent B
        | 55.01 B agent ends
+11s    expect up B
        | 55.01 B dbworker ends
        | 55.11 B agent starts
        | 55.11 B dbworker starts
        kill server B
        | 66.01 B server dies
        expect down B for 5s
        kill agent B
        | 71.01 B agent ends
        expect down B for 5s
        | 71.01 B dbworker ends
        | 71.11 B agent starts
        | 71.11 B dbworker starts
        off B
        | 76.01 B is off
+1s     on B
        | 77.01 B is on
        expect down B for 10s
        expect waits B mhactl maintenance B off
        maintenance B off
        expect sync A B within 5s
        | 87.01 - request: done: no longer drained
        | 87.01 - B is no longer drained
        | 87.41 B server starts in place
        | 87.42 B receives from A and acknowledges
        | 87.43 A its commits wait for 1 acknowledgement
        | 87.44 - sync {A B}, acks 1
