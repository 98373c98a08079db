using System.Buffers;
using System.Text;
using DEngine.Etcd.Gateway;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Protocol.KeyValue;
using Google.Protobuf;
using Grpc.Core;
using ClientReadRequest = DEngine.Etcd.Rpc.Rust.ClientReadRequest;
using WatchRequest = DEngine.Etcd.Rpc.WatchRequest;

namespace DEngine.Server.Tests.Etcd.Limits;

/// <summary>A request with a very large number of small parts is rejected before the parts are allocated as objects.</summary>
public sealed class RequestCostTests
{
    private const string TooManyOperations = "etcdserver: too many operations in txn request";
    private const int Many = 500_000;

    /// <summary>Encodes a length-delimited protobuf field.</summary>
    internal static byte[] Field(int number, params byte[] content)
    {
        using MemoryStream bytes = new();
        using (CodedOutputStream output = new(bytes, leaveOpen: true))
        {
            output.WriteTag(number, WireFormat.WireType.LengthDelimited);
            output.WriteBytes(ByteString.CopyFrom(content));
        }

        return bytes.ToArray();
    }

    internal static byte[] Times(int count, params byte[] bytes) => [.. Enumerable.Repeat(bytes, count).SelectMany(static copy => copy)];

    internal static byte[] Nested(int depth) => Enumerable.Range(0, depth).Aggregate(Array.Empty<byte>(), static (inner, _) => Field(2, Field(4, inner)));

    internal static string NestedJson(int depth) => Repeat(depth, """{"success":[{"request_txn":""") + "{}" + Repeat(depth, "}]}");

    [Fact]
    public void Lists_are_counted_while_gRPC_is_read()
    {
        AssertRejectedCheaply<TxnRequest>(Times(Many, Field(1)), TooManyOperations);
        AssertRejectedCheaply<TxnRequest>(Times(100, Field(3, Field(4, Times(5000, Field(2))))), TooManyOperations);
        AssertRejectedCheaply<MemberAddRequest>(Times(Many, Field(1, 65)), "too many items");
        AssertRejectedCheaply<WatchRequest>(Field(1, Field(5, new byte[Many])), "too many items");
    }

    [Fact]
    public void Unknown_and_duplicate_fields_count_against_the_limit()
    {
        AssertRejectedCheaply<AuthenticateRequest>(Times(Many, Field(15, 1)), "too many unknown or duplicate fields");
        AssertRejectedCheaply<WatchRequest>(Field(1, Times(Many, Field(15, 1))), "too many unknown or duplicate fields");
        AssertRejectedCheaply<TxnRequest>(Field(2, Times(Many, Field(2))), "too many unknown or duplicate fields");
        AssertRejectedCheaply<TxnRequest>(Times(500, Field(2, Times(30, Field(2, Times(30, Field(1, 1)))))), "too many unknown or duplicate fields");
        AssertRejectedCheaply<PutRequest>(Times(Many, 0x7B, 0x7C), "not a well-formed");
    }

    [Fact]
    public void Lists_are_counted_while_JSON_is_read()
    {
        AssertRejectedCheaply<TxnRequest>($$"""{"compare":[{{Repeat(Many, "{},")}}{}]}""", TooManyOperations);
        AssertRejectedCheaply<MemberAddRequest>($$"""{"peerURLs":[{{Repeat(Many, "\"a\",")}}"a"]}""", "too many items");
        AssertRejectedCheaply<AuthenticateRequest>($$"""{"unknown":[{{Repeat(Many, "1,")}}1]}""", "too many items");
    }

    [Fact]
    public void Nesting_is_counted_while_a_request_is_read()
    {
        AssertRejectedCheaply<TxnRequest>(Nested(5000), "nested too deeply");
        AssertRejectedCheaply<TxnRequest>(NestedJson(5000), "nested too deeply");
    }

    [Fact]
    public void The_keys_of_a_d_engine_read_stay_encoded_until_they_are_needed()
    {
        byte[] bytes = [.. Times(Many, Field(2, 7)), 0x18, 2, .. Field(2, 8, 9)];
        ClientReadRequest request = null!;
        Assert.InRange(Allocated(() => request = ProtoReader.Read<ClientReadRequest>(new(bytes))), 0, bytes.Length + 4096);
        Assert.Equal(ClientReadRequest.Types.Policy.Eventual, request.ConsistencyPolicy);
        Assert.Equal(Many + 1, request.KeysInChunks(128).Sum(keys => keys.Count));
        Assert.Equal([8, 9], request.KeysInChunks(128).Last()[^1].ToArray());
    }

    [Fact]
    public void The_longest_transaction_with_every_option_is_read()
    {
        RangeRequest range = new()
        {
            Key = ByteString.CopyFrom(1),
            RangeEnd = ByteString.CopyFrom(2),
            Limit = 1,
            Revision = 1,
            SortOrder = RangeRequest.Types.SortOrder.Descend,
            SortTarget = RangeRequest.Types.SortTarget.Value,
            Serializable = true,
            KeysOnly = true,
            CountOnly = true,
            MinModRevision = -1,
            MaxModRevision = 1,
            MinCreateRevision = 1,
            MaxCreateRevision = 1,
        };
        TxnRequest longest = new() { Success = { Enumerable.Repeat(new RequestOp { RequestRange = range }, StoreLimits.PartsMax) } };
        Assert.Equal(longest, ProtoReader.Read<TxnRequest>(new(longest.ToByteArray())));
        Assert.Equal(longest, ReadJson<TxnRequest>(Encoding.UTF8.GetBytes(longest.ToString())));
    }

    private static string Repeat(int count, string text) => new StringBuilder().Insert(0, text, count).ToString();

    private static T ReadJson<T>(byte[] json)
        where T : IMessage, new()
    {
        (T message, ReadOnlySequence<byte> bytes) = (new(), new(json));
        Assert.True(ProtoJsonReader.TryRead(ref bytes, isLast: true, message));
        return message;
    }

    private static void AssertRejectedCheaply<T>(byte[] bytes, string reason) => AssertRejectedCheaply(() => ProtoReader.Read<T>(new(bytes)), reason);

    private static void AssertRejectedCheaply<T>(string json, string reason)
        where T : IMessage, new()
    {
        byte[] bytes = Encoding.UTF8.GetBytes(json);
        AssertRejectedCheaply(() => ReadJson<T>(bytes), reason);
    }

    /// <summary>The first read builds the descriptors, so only the second is measured. It allocates only its exception and stack trace.</summary>
    private static void AssertRejectedCheaply(Action read, string reason)
    {
        RpcException rejection = Assert.Throws<RpcException>(read);
        Assert.Equal(StatusCode.InvalidArgument, rejection.StatusCode);
        Assert.Contains(reason, rejection.Status.Detail, StringComparison.Ordinal);
        Assert.InRange(Allocated(() => Assert.Throws<RpcException>(read)), 0, 32 << 10);
    }

    private static long Allocated(Action work)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        work();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
