using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Etcd.Rpc.Rust;
using DEngine.Protocol.KeyValue;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>Reads a gRPC request. Only input that has passed the checks of <see cref="RequestShape"/> reaches Protobuf's parser.</summary>
internal static class ProtoReader
{
    /// <summary>Returns a copy of a method whose requests are read by this class.</summary>
    public static Method<TRequest, TResponse> Guard<TRequest, TResponse>(Method<TRequest, TResponse> method, int partsMax) => new(
        method.Type, method.ServiceName, method.Name,
        Marshallers.Create(method.RequestMarshaller.ContextualSerializer, context => Read<TRequest>(context.PayloadAsReadOnlySequence(), partsMax)),
        method.ResponseMarshaller);

    /// <summary>Parses a request. The result holds no reference to the buffer.</summary>
    /// <exception cref="RpcException">The request is malformed, or has too many parts.</exception>
    [UnconditionalSuppressMessage("Trimming", "IL2091", Justification = "A message's parser keeps its constructor.")]
    public static TRequest Read<TRequest>(ReadOnlySequence<byte> bytes, int partsMax = StoreLimits.PartsMax)
    {
        TRequest request = Activator.CreateInstance<TRequest>();
        if (request is ClientReadRequest read)
        {
            read.ReadWithoutKeys(bytes);
            return request;
        }

        IMessage message = (IMessage)request!;
        RequestShape shape = new(message.Descriptor, partsMax);
        Measure(bytes, message.Descriptor, depth: 1, ref shape);
        try
        {
            message.MergeFrom(bytes);
            return request;
        }
        catch (InvalidProtocolBufferException)
        {
            throw WireFields.Malformed();
        }
    }

    private static void Measure(ReadOnlySequence<byte> bytes, MessageDescriptor message, int depth, ref RequestShape shape)
    {
        RequestShape.OnMessage(depth);
        int count = 0;
        for (WireFields fields = new(bytes); fields.MoveNext();)
        {
            FieldDescriptor? field = message.FindFieldByNumber(fields.Number);
            bool isPacked = fields.IsDelimited && field?.FieldType is not (FieldType.Message or FieldType.Bytes or FieldType.String);

            // A packed number takes at least one byte, so the length bounds the number of items.
            if (field is { IsRepeated: true }) shape.OnItems(isPacked ? Math.Max(1, fields.Content.Length) : 1);
            else shape.OnField(++count);
            if (fields.IsDelimited && field?.FieldType == FieldType.Message) Measure(fields.Content, field.MessageType, depth + 1, ref shape);
        }
    }
}
