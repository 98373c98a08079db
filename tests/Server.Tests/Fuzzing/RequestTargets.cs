using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine.Access;
using DEngine.Etcd.Gateway;
using DEngine.Etcd.Serving;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Server.Http;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Server.Tests.Fuzzing;

/// <summary>Fuzz targets for the parts of an HTTP request.</summary>
internal static class RequestTargets
{
    public static IEnumerable<byte[]> TokenSamples()
    {
        AccessState state = SampleState.Create().Access.State;
        string token = LoginToken.Issue(state.FindUser(SampleState.User)!, state, DateTimeOffset.UnixEpoch.AddYears(100));
        return Texts(token, $"Bearer {token}");
    }

    public static bool ParseToken(byte[] input) => LoginToken.TryRead(Encoding.UTF8.GetString(input)) is not null;

    public static IEnumerable<byte[]> QuerySamples() =>
        Texts("?key=a%2Fb+c%C3%A4&revision=7", "prefix=a&limit=10&encoding=base64", "start=a&end=%FF&min_revision=2");

    public static bool ParseQuery(byte[] input) => FuzzTarget.Passes<ApiException>(() =>
    {
        var query = new QueryText(Encoding.UTF8.GetString(input), ["key", "prefix", "start", "end", "encoding", .. NamedFields.RangeOptionNames]);
        _ = (query.RequireKeys(), query.IsBase64(), query.RangeOptionsOr(100));
    });

    public static IEnumerable<byte[]> BodySamples() => Texts(
        """{"key":"a\u00e4\ud83d\ude00","value":"eA==","expected":null,"encoding":"base64"}""",
        """{"key":"a","value":"x\n","expected":"y","ttl_secs":30}""",
        """{"prefix":"a","revision":7}""",
        """{"id":12}""",
        """{"node_id":4,"address":"[::1]:9081","give_up":[1,2],"node_ids":[3],"remove":[5]}""",
        """{"name":"orders","index":9}""");

    public static bool ParseBody(byte[] input) => FuzzTarget.Passes<ApiException>(() => RequestReader.Parse(
        new(input), RequestFields.None, Enum.GetValues<RequestFields>().Aggregate((all, field) => all | field),
        new HttpRequestLimits(64, 256, new ByteBudget(1 << 20))));

    public static IEnumerable<byte[]> TxnSamples() => Texts(
        """{"compare":[{"key":"a","target":"value","op":"=","value":"x"},{"prefix":"b","target":"lease","op":"!=","value":7}],"""
        + """ "success":[{"put":{"key":"a","value":"1","ttl_secs":5}}]}""",
        """{"success":[{"txn":{"failure":[{"delete":{"start":"a","end":"c","previous":true}}]}},{"get":{"prefix":"\u00e4","limit":3,"revision":2}}]}""",
        """{"compare":[{"key":"a","target":"version","op":">","value":0}],"failure":[{"put":{"key":"a","keep_value":true,"lease":3}}]}""");

    public static bool ParseTxn(byte[] input) => FuzzTarget.Passes<ApiException>(() => TxnReader.Parse(new(input)));

    public static IEnumerable<byte[]> EtcdSamples() => Texts(
        """{"compare":[{"key":"YQ==","target":"VERSION","result":1,"version":"3"}],"""
        + """ "success":[{"requestPut":{"key":"YQ==","lease":7587862072907194000,"prev_kv":true}}]}""",
        """{"failure":[{"request_txn":{"success":[{"request_range":{"key":"/w==","limit":100,"sort_order":"DESCEND"}}]}}],"other":null}""",
        """{"create_request":{"key":"YQ==","filters":["NOPUT",1],"start_revision":"-1"}} {"cancel_request":{"watch_id":2}}""");

    /// <summary>Each message ignores the fields of the other.</summary>
    public static bool ParseEtcd(byte[] input) => ParseAll(input, new DEngine.Etcd.Rpc.TxnRequest()) & ParseAll(input, new DEngine.Etcd.Rpc.WatchRequest());

    public static IEnumerable<byte[]> GrpcSamples() => EtcdSamples().Take(2).Select(static json =>
    {
        (DEngine.Etcd.Rpc.TxnRequest request, ReadOnlySequence<byte> bytes) = (new(), new(json));
        Assert.True(ProtoJsonReader.TryRead(ref bytes, isLast: true, request));
        return request.ToByteArray();
    });

    public static bool ParseGrpc(byte[] input) =>
        FuzzTarget.Passes<RpcException>(() => ProtoReader.Read<DEngine.Etcd.Rpc.TxnRequest>(new(input)))
        & FuzzTarget.Passes<RpcException>(
            () => Assert.All(ProtoReader.Read<DEngine.Etcd.Rpc.Rust.ClientReadRequest>(new(input)).KeysInChunks(2), Assert.NotEmpty));

    private static bool ParseAll(byte[] input, IMessage message) => FuzzTarget.Passes<RpcException>(() =>
    {
        ReadOnlySequence<byte> rest = new(input);
        for (long left = rest.Length; ProtoJsonReader.TryRead(ref rest, isLast: true, message); left = rest.Length) Assert.True(rest.Length < left);
    });

    private static IEnumerable<byte[]> Texts(params string[] texts) => texts.Select(Encoding.UTF8.GetBytes);
}
