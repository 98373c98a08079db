using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.Tests.StateMachine.Store;

/// <summary>A store at feature level 0.2, with small tree nodes and snapshot pieces. Each command is published immediately.</summary>
internal sealed class StoreDriver
{
    private readonly NodeFill _fill;

    public StoreDriver(int nodeSlots = 8)
    {
        _fill = new NodeFill(nodeSlots);
        Store = NewStore();
        ((IStore)Store).Engine.OnSecondLevel(Index);
        Store.Publish(Index);
    }

    public KeyValueStore Store { get; private set; }

    public long Index { get; private set; } = 1;

    public long Term { get; set; } = 1;

    public TimeSpan Time { get; set; }

    public PublishedRoot Root => ((IStore)Store).Read(0, (root, _) => root);

    public byte[] Apply(ReadOnlySpan<byte> command)
    {
        var reply = new ArrayBufferWriter<byte>();
        Store.Apply(new ApplyContext(++Index, Term, Time) { Level = FeatureLevel.Second }, command, reply);
        Store.Publish(Index);
        return reply.WrittenSpan.ToArray();
    }

    public StoreReply Apply(StoreCommand command) => StoreReply.TryRead(Apply(command.Encode().Span))!;

    public StoreReply Apply(Txn transaction) => Apply(new StoreCommand.Transact(transaction));

    public StoreReply Do(params IEnumerable<TxnOperation> operations) => Apply(Txn.Do(operations));

    public TxnResult Commit(Txn transaction)
    {
        var outcome = new TxnOutcome(transaction, Apply(transaction));
        return outcome.ToResult(QueryReader.Execute(Root, new StoreQuery.Ranges(outcome.Reads)).Pages);
    }

    /// <summary>Advances time under the leader of <see cref="Term"/>, which then removes whatever has expired.</summary>
    public void AdvanceTime(double seconds, long quota = 0)
    {
        Time += TimeSpan.FromSeconds(seconds);
        Apply(new StoreCommand.Maintain(0, quota));
    }

    public StoreResponse Ask(KeyRange keys, RangeOptions? options = null) => QueryReader.Execute(Root, new StoreQuery.Ranges([new(keys, options ?? new())]));

    public string Keys(KeyRange? keys = null, RangeOptions? options = null) =>
        string.Join(' ', Ask(keys ?? KeyRange.All, options).Pages[0].Entries.Select(entry => entry.KeyText));

    /// <summary>Replaces the store with one that is restored from a capture.</summary>
    public void Reload(IStateCapture? capture = null)
    {
        KeyValueStore restored = NewStore();
        IStateRestore restore = restored.BeginRestore();
        foreach (byte[] piece in PiecesOf(capture ?? Store.Capture())) restore.Read(piece);
        restored.Restore(restore, Index);
        Store = restored;
    }

    public static List<byte[]> PiecesOf(IStateCapture capture)
    {
        List<byte[]> pieces = [];
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount()) pieces.Add(piece.WrittenSpan.ToArray());
        return pieces;
    }

    private KeyValueStore NewStore() => new(pieceBytes: 256, _fill);
}
