using System.Buffers;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Limits;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network.Clients;

/// <content>Wire version 3: queries, which wait and are served like other reads, and watches.</content>
internal sealed partial class ClientConnection : IStoreRequestHandler
{
    /// <summary>Made for the first watch, by the reading task.</summary>
    private volatile ClientWatches? _watches;

    /// <summary>Where the writing task encodes an attachment, to learn its length.</summary>
    private ArrayBufferWriter<byte> _attachment = new();

    /// <summary>Null: the client speaks an older version.</summary>
    public ClientStore? Store { get; init; }

    /// <summary>The node's, as it is now.</summary>
    public Func<HistoryId> History { get; init; } = static () => HistoryId.None;

    private ClientWatches Watches => _watches ??= new ClientWatches(History, _frameBytesMax, _answers.Wake, _answers.Close, _services.OnUnreadable);

    bool IStoreRequestHandler.OnQuery(in ClientQuery message, ReadOnlySpan<byte> query)
    {
        // It waits as bytes and is read again later: the objects would be many times what is counted.
        if (StoreCodec.TryReadQuery(query.ToArray()) is not { } asked) return false;
        RequestMistake? mistake = Store!.MistakeOf(asked);
        if (mistake is { Kind: not MistakeKind.TooLarge }) return false;
        _answers.OnRequest();
        ClientRead read = RentRead(message.Id, ClientRead.QueryLimit, mistake is null ? query : default, default);
        if (!_services.HasStore || mistake is not null) DecideHere(read, _services.HasStore ? ReadStatus.TooLarge : ReadStatus.NoStore);
        else Confirm(read, _services.ConsistencyOf(message.Consistency));
        return true;
    }

    bool IStoreRequestHandler.OnWatch(in ClientWatch message, ReadOnlySpan<byte> request)
    {
        if (StoreCodec.TryReadWatch(request.ToArray()) is not { } asked) return false;
        RequestMistake? mistake = Store!.Rules.MistakeOf(asked.Keys);
        _answers.OnRequest();
        return Watches.TryBegin(message.Id, stopping => mistake is null ? Store.WatchAsync(asked, stopping) : throw mistake.ToException());
    }

    void IStoreRequestHandler.OnWatchCredit(in ClientWatchCredit message) => _watches?.Credit(message.Id, message.Weight);

    void IStoreRequestHandler.OnWatchCancel(in ClientWatchCancel message) => _watches?.Cancel(message.Id);

    /// <summary>Null: this node may lag, so the query waits again, for a linearizable read.</summary>
    private ReadStatus? ServeQuery(ClientRead read, FrameBuffer frames)
    {
        StoreAnswer answer = Store!.Answer(StoreCodec.TryReadQuery(read.Query)!);
        if (!answer.MayBeOutdated || read.Consistency == ReadConsistency.Linearizable) return WriteAnswer(frames, read.Id, answer);
        Confirm(read, ReadConsistency.Linearizable);
        return null;
    }

    private ReadStatus WritePage(FrameBuffer frames, ulong id, List<KeyValueRecord> records, long appliedIndex, bool more)
    {
        var page = new RangeResult(records.ConvertAll(static record => record.ToEntry()), more, Count: null, appliedIndex);
        return WriteAnswer(frames, id, new StoreAnswer(StoreStatus.Ok, appliedIndex, StoreRevision: 0, CompactRevision: 0) { Pages = [page] });
    }

    private ReadStatus WriteAnswer(FrameBuffer frames, ulong id, StoreAnswer answer)
    {
        StoreCodec.Write(new FieldWriter(_attachment), answer);
        return WriteWithAttachment(frames, new ClientAnswer(id, ReadStatus.Ready));
    }

    private ReadStatus WriteBatch(FrameBuffer frames, ulong id, WatchBatch batch)
    {
        StoreCodec.Write(new FieldWriter(_attachment), batch);
        return WriteWithAttachment(frames, new ClientWatchBatch(id));
    }

    private ReadStatus WriteWithAttachment<TMessage>(FrameBuffer frames, in TMessage message)
        where TMessage : struct, IMessage<TMessage>
    {
        int bytes = _attachment.WrittenCount;
        ReadStatus status = bytes > FrameFormat.PayloadBytesMax(_frameBytesMax) ? ReadStatus.TooLarge
            : bytes <= ByteBudget.FreeBytes || _memory.TryHold(ref _answerShare, _answerShare + bytes) ? ReadStatus.Ready
            : ReadStatus.Overloaded;
        if (status == ReadStatus.Ready) MessageEncoder.Write(frames, message, new(_attachment.WrittenSpan));
        if (bytes > ByteBudget.FreeBytes) _attachment = new ArrayBufferWriter<byte>();
        else _attachment.ResetWrittenCount();
        return status;
    }
}
