# Whichever replica wins the election, the preferred one is promoted if it holds as much.
cluster A B C mysql
        install A B C
        on A B C
14s     expect serves A
        priority B 2
        quiet
+1s     mark
        off A
        expect primary B within 2s
        expect changes 1
