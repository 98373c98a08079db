using DEngine.Protocol.KeyValue;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Counts the parts of one request while it is read, from gRPC or from JSON. An empty part has two bytes and becomes objects of over a hundred, so a limit on
/// bytes alone bounds too little. Every request that the store accepts is within these limits, and <see cref="TxnRules"/> has the exact ones.
/// </summary>
/// <param name="request">Its type.</param>
/// <param name="partsMax">See <see cref="TxnRules.PartsMax"/>.</param>
internal struct RequestShape(MessageDescriptor request, int partsMax)
{
    /// <summary>Of one message, without the items of its lists. The widest has 13, and a newer client may send some that are unknown here.</summary>
    private const int MessageFieldsMax = 32;

    private const int FieldsPerPart = 16;

    /// <summary>Messages within each other: two for each transaction. Protobuf's parser gives up at 100.</summary>
    private const int DepthMax = 99;

    private long _items;
    private int _fields;

    public readonly int PartsMax => partsMax;

    public static RpcException TooDeep() =>
        EtcdErrors.Own(StatusCode.InvalidArgument, $"the request is nested too deeply; transactions may be nested at most {StoreLimits.DepthMax} levels deep");

    public static void OnMessage(int depth)
    {
        if (depth > DepthMax) throw TooDeep();
    }

    /// <summary>So many more items of a list.</summary>
    public void OnItems(long count)
    {
        if ((_items += count) > partsMax) throw TooLong();
    }

    /// <summary>A field that is no item of a list, known or not.</summary>
    /// <param name="ofMessage">How many its message has had, with this one.</param>
    public void OnField(int ofMessage)
    {
        if (ofMessage > MessageFieldsMax || ++_fields > FieldsPerPart * partsMax)
            throw EtcdErrors.Own(StatusCode.InvalidArgument, "the request has too many unknown or duplicate fields");
    }

    public readonly RpcException TooLong() => request.ClrType == typeof(Rpc.TxnRequest)
        ? EtcdErrors.TooManyOperations()
        : EtcdErrors.Own(StatusCode.InvalidArgument, $"the request has too many items; its repeated fields may contain at most {partsMax} items in total");
}
