<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>mha4rdb</short>
  <description>Between the members of a cluster of mha4rdb: votes, copies for rebuilds, and the job queue's log.</description>
  <port protocol="tcp" port="7420"/>
  <port protocol="tcp" port="7421"/>
  <port protocol="tcp" port="7423"/>
  <port protocol="tcp" port="7424"/>
</service>
