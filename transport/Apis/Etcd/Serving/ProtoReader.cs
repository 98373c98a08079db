using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Etcd.Rpc.Rust;
using DEngine.Protocol.KeyValue;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>Reads a request of gRPC. Protobuf's parser gets only what has passed <see cref="RequestShape"/>.</summary>
internal static class ProtoReader
{
    /// <summary>The same method, whose requests are read here.</summary>
    public static Method<TRequest, TResponse> Guard<TRequest, TResponse>(Method<TRequest, TResponse> method, int partsMax) => new(
        method.Type, method.ServiceName, method.Name,
        Marshallers.Create(method.RequestMarshaller.ContextualSerializer, context => Read<TRequest>(context.PayloadAsReadOnlySequence(), partsMax)),
        method.ResponseMarshaller);

    /// <summary>The result keeps nothing of the buffer.</summary>
    /// <exception cref="RpcException">It is malformed, or has too many parts.</exception>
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

            // A packed number has one byte or more.
            if (field is { IsRepeated: true }) shape.OnItems(isPacked ? Math.Max(1, fields.Content.Length) : 1);
            else shape.OnField(++count);
            if (fields.IsDelimited && field?.FieldType == FieldType.Message) Measure(fields.Content, field.MessageType, depth + 1, ref shape);
        }
    }
}
