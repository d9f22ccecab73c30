# In maintenance a server is not killed for hanging, and not started, even by a new agent or after a reboot.
cluster A B X
        install A B
        on A B X
14s     expect serves A
        maintenance A on refused
        maintenance B on
        expect sync A within 1s
+1s     stop server B 50s
+40s    kill agent B
+11s    expect up B
        kill server B
        expect down B for 5s
        kill agent B
        expect down B for 5s
        off B
+1s     on B
        expect down B for 10s
        expect waits B mhactl maintenance B off
        maintenance B off
        expect sync A B within 5s
