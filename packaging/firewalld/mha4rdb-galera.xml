<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>mha4rdb with Galera</short>
  <description>Between the servers and garbd of a Galera cluster that mha4rdb runs.</description>
  <port protocol="tcp" port="4444"/>
  <port protocol="tcp" port="4567"/>
  <port protocol="tcp" port="4568"/>
  <port protocol="tcp" port="4570-4599"/>
</service>
