# From no rule to one acknowledgement: commits wait only once the checkpointer has read it, and that is busy with a checkpoint. B is
# no member before a commit was seen to wait.
cluster A B X postgresql
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 12s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A begins timeline 2
        | 1.43 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 2.43 B is rebuilt from A
        | 2.43 B dbworker ends
        | 2.46 B server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.97 - B is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.18 - nobody serves
        | 3.18 - A serves
        | 3.19 - sync {A B}, acks 1
+1s     off B
        | 4.19 B is off
        | 4.19 - nobody serves
        expect sync A within 3s
        | 5.21 - sync {A}, acks 0
+1s     checkpointer A busy 5s
        | 5.21 A its commits wait for 0 acknowledgements
        | 5.21 - A serves
        replication to B 20ms
        on B
        | 6.21 B is on
        expect follows B within 3s
        | 6.61 B server starts in place
        | 8.18 B receives from A and acknowledges
+3s     expect sync A
        | 8.39 A its commits wait for 1 acknowledgement
        | 9.88 A its commits wait for 0 acknowledgements
        | 10.09 A its commits wait for 1 acknowledgement
        expect sync A B within 10s
        | 11.21 - nobody serves
        | 11.21 - A serves
        | 11.21 A its commits wait for 0 acknowledgements
        | 16.21 A its commits wait for 1 acknowledgement
        | 16.21 - nobody serves
        | 16.21 - A serves
        | 16.39 - sync {A B}, acks 1
