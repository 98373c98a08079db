using DEngine.Etcd.Gateway;
using DEngine.Network.Answers;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>
/// The lists of one message that stay in the store. The message itself has all else, and leaves those fields empty. <see cref="LongProto"/> and
/// <see cref="LongJson"/> send the two together.
/// </summary>
internal sealed class LongAnswer(AnswerRoom room)
{
    /// <summary>What the rest of the longest transaction's answer may take.</summary>
    private const int FramingBytesMax = 64 << 10;

    private readonly Dictionary<IMessage, StoredField> _byOwner = new(ReferenceEqualityComparer.Instance);

    public AnswerRoom Room => room;

    /// <summary>It answers a write that is done, which no error may deny.</summary>
    public bool IsWrite { get; private set; }

    /// <summary>Protobuf and its clients take no message above 2 GiB.</summary>
    public bool ExceedsMessage => _byOwner.Values.Sum(static stored => stored.Part.Bytes) > int.MaxValue - FramingBytesMax;

    /// <summary>Sends a part of a stream. After a failure in the middle of a message the client could take nothing else, so its stream is reset.</summary>
    public static async Task ResetOnFailureAsync(HttpContext context, Func<Task> send)
    {
        try
        {
            await send().ConfigureAwait(false);
        }
        catch (Exception error)
        {
            context.Abort();
            if (error is DEngineException) throw EtcdErrors.Own(StatusCode.Unavailable, error.Message);
            throw;
        }
    }

    /// <summary>Measures the next items of a list, and makes them a field.</summary>
    /// <param name="owner">The message, or one inside it. It has one such field at most.</param>
    /// <param name="field">Its number.</param>
    /// <param name="item">The field's type.</param>
    /// <param name="list">It is moved when the message is sent.</param>
    /// <param name="countMax">Most items.</param>
    /// <param name="bytesMax">Most bytes in protobuf, but for the first item.</param>
    /// <exception cref="DEngineException">The list's revision is gone.</exception>
    public ListPart Add(IMessage owner, int field, ItemMessage item, StoredList list, long countMax = long.MaxValue, long bytesMax = long.MaxValue)
    {
        ListPart part = list.Measure(outline => ItemMessage.BytesSize(item.SizeOf(outline)), countMax, bytesMax);
        if (part.Count > 0) _byOwner.Add(owner, new StoredField(field, item, list, part));
        return part;
    }

    public StoredField? Find(IMessage owner, FieldDescriptor field) => _byOwner.TryGetValue(owner, out StoredField? stored) && stored.Number == field.FieldNumber ? stored : null;

    /// <summary>These are the lists of the message that a unary call returns.</summary>
    public void BelongTo(ServerCallContext context, bool isWrite)
    {
        IsWrite = isWrite;
        context.GetHttpContext().Features.Set(this);
    }

    /// <summary>Sends the message as the next of a stream, to which nothing else is being written.</summary>
    public Task WriteAsync<T>(IServerStreamWriter<T> stream, T message, HttpContext context, CancellationToken cancellationToken)
        where T : class, IMessage =>
        ResetOnFailureAsync(context, () => stream is ResponseLines<T>
            ? LongJson.WriteLineAsync(this, message, context, cancellationToken)
            : LongProto.WriteAsync(this, message, context, cancellationToken));

    /// <summary>A field whose items are in the store.</summary>
    /// <param name="Number">Of the field.</param>
    /// <param name="Item">Its type.</param>
    /// <param name="List">Before the first of them.</param>
    /// <param name="Part">Measured in protobuf.</param>
    internal sealed record StoredField(int Number, ItemMessage Item, StoredList List, ListPart Part);
}
