# Semi-synchronous replication is switched off by hand on a primary with four replicas. They all leave the sync set, and are back as soon
# as they hold the end of the log; clients notice nothing.
cluster A B C D E mysql
        on A B C D E
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        | 0.00 D is on
        | 0.00 E is on
        expect acks 2 within 12s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.41 D server starts in place
        | 1.41 E server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 C receives from A and acknowledges
        | 1.43 D receives from A and acknowledges
        | 1.43 E receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.44 C receives no more
        | 1.44 D receives no more
        | 1.44 E receives no more
        | 1.44 C receives from A
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 A its commits wait for 1 acknowledgement
        | 1.44 D receives from A
        | 1.44 E receives from A
        | 1.45 - sync {A B}, acks 1
        | 1.45 - sync {A B C}, acks 1
        | 1.45 C receives no more
        | 1.45 - sync {A B C D}, acks 1
        | 1.45 C receives from A and acknowledges
        | 1.46 A its commits wait for 2 acknowledgements
        | 1.46 D receives no more
        | 1.46 D receives from A and acknowledges
        | 1.46 - sync {A B C D}, acks 2
+1s     mark
        | 1.47 - sync {A B C D E}, acks 2
        | 1.47 E receives no more
        | 1.47 E receives from A and acknowledges
        rule-removed A
        | 2.46 A its commits wait for 0 acknowledgements
        expect acks 0 within 1s
        | 2.68 A its commits wait for 2 acknowledgements
        | 2.68 - sync {A B C D E}, acks 1
        | 2.69 - sync {A}, acks 0
        expect acks 2 within 3s
        | 2.69 A its commits wait for 1 acknowledgement
        | 2.69 C receives no more
        | 2.69 D receives no more
        | 2.69 E receives no more
        | 2.69 C receives from A
        | 2.69 D receives from A
        | 2.70 E receives from A
        | 2.93 - sync {A B}, acks 1
        | 2.93 - sync {A B C}, acks 1
        | 2.94 C receives no more
        | 2.94 - sync {A B C D}, acks 1
        | 2.94 C receives from A and acknowledges
        | 2.94 A its commits wait for 2 acknowledgements
        | 2.94 D receives no more
        | 2.94 D receives from A and acknowledges
        | 2.95 - sync {A B C D}, acks 2
        expect sync A B C D E within 3s
        | 2.95 - sync {A B C D E}, acks 2
        expect changes 0
        expect gap 300ms
