using DEngine.Protocol.KeyValue;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Counts the parts of one request while it is read, from gRPC or from JSON. An empty part takes two bytes on the wire but more than a hundred as objects, so a
/// limit on bytes alone is not enough. Every request that the store accepts is within these limits, and <see cref="TxnRules"/> enforces the exact ones.
/// </summary>
/// <param name="request">The request's message type.</param>
/// <param name="partsMax">See <see cref="TxnRules.PartsMax"/>.</param>
internal struct RequestShape(MessageDescriptor request, int partsMax)
{
    /// <summary>
    /// The maximum number of fields in one message, excluding list items. The largest message has 13, and a newer client may send some that are unknown here.
    /// </summary>
    private const int MessageFieldsMax = 32;

    private const int FieldsPerPart = 16;

    /// <summary>The maximum nesting depth of messages. Each transaction takes two levels, and Protobuf's parser fails at 100.</summary>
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

    /// <summary>Counts <paramref name="count"/> more list items.</summary>
    public void OnItems(long count)
    {
        if ((_items += count) > partsMax) throw TooLong();
    }

    /// <summary>Counts a field, known or unknown, that is not a list item.</summary>
    /// <param name="ofMessage">The number of fields that its message has had so far, including this one.</param>
    public void OnField(int ofMessage)
    {
        if (ofMessage > MessageFieldsMax || ++_fields > FieldsPerPart * partsMax)
            throw EtcdErrors.Own(StatusCode.InvalidArgument, "the request has too many unknown or duplicate fields");
    }

    public readonly RpcException TooLong() => request.ClrType == typeof(Rpc.TxnRequest)
        ? EtcdErrors.TooManyOperations()
        : EtcdErrors.Own(StatusCode.InvalidArgument, $"the request has too many items; its repeated fields may contain at most {partsMax} items in total");
}
