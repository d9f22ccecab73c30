<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>mha4rdb remote access</short>
  <description>For mhactl on other machines.</description>
  <port protocol="tcp" port="7422"/>
</service>
