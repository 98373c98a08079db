using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Pages;

namespace DEngine.Storage.Tests.Backups;

/// <summary>A salvage replays the log on a store that lacks history and keys. Each write must have its original effect, or its keys must be listed.</summary>
public sealed class LostKeysTests
{
    private readonly KeyValueStore _store = new();
    private readonly LostKeys _lost = new();
    private readonly Applier _applier;

    public LostKeysTests()
    {
        _applier = new Applier(_store, new SessionOptions());
        for (int revision = 1; revision <= 5; revision++) Apply(Txn.Do(Txn.Put("kept", $"{revision}")));
        Engine.BeginHistoryAt(5);
        (_lost.HistoryFrom, _lost.CompactRevision) = (5, 2);
    }

    private StoreEngine Engine => ((IStore)_store).Engine;

    private IEnumerable<string> Listed => _lost.All.Select(static pair => $"{Encoding.UTF8.GetString(pair.Key)} {pair.Value}");

    [Fact]
    public void A_transaction_that_reads_the_omitted_history_writes_if_the_node_had_that_revision()
    {
        Apply(PutAfterReading("before", revision: 3));
        Apply(new StoreCommand.Compact(4));
        Apply(PutAfterReading("after", revision: 3));
        Assert.Equal((true, false, 5), (Has("before"), Has("after"), Engine.Header.CompactRevision));
        Assert.Empty(Listed);

        static Txn PutAfterReading(string key, long revision) => Txn.Do(Txn.Get("kept", new() { Revision = revision }), Txn.Put(key, "x"));
    }

    [Fact]
    public void A_put_that_the_lost_bytes_may_have_pushed_over_the_size_limit_is_listed()
    {
        Lose("lost");
        Apply(new StoreCommand.Maintain(CompactRevision: 0, QuotaBytes: 1500));
        Apply(Txn.Do(Txn.Put("fits", "x")));
        Apply(Txn.Do(Txn.Put("large", new string('x', 600))));
        Assert.Equal(["large MayBeOld", "lost Lost"], Listed);
    }

    [Fact]
    public void A_write_that_depends_on_the_version_of_a_lost_and_rewritten_key_is_listed()
    {
        Lose("lost");
        Apply(Txn.Do(Txn.Put("lost", "again")));
        Apply(Txn.If(Txn.Exists("lost")).Then(Txn.Put("certain", "x")));
        Apply(Txn.If(Txn.Version("lost").Is(7)).Then(Txn.Put("uncertain", "x")));
        Assert.Equal(["uncertain MayBeLost"], Listed);
    }

    /// <summary>Loses a key together with a page of 1,000 bytes.</summary>
    private void Lose(string key)
    {
        _lost.AddCorruptedPage(new PageHead(1, 900, 100, 0, 0));
        _lost.Add(Encoding.UTF8.GetBytes(key), KeyLoss.Lost);
    }

    private bool Has(string key) => Engine.Keys.Live.Find(Encoding.UTF8.GetBytes(key)) is not null;

    private void Apply(Txn transaction) => Apply(new StoreCommand.Transact(transaction));

    private void Apply(StoreCommand command)
    {
        var position = new LogPosition(1, _applier.AppliedIndex + 1);
        var stamp = new EntryStamp(TimeSpan.Zero, FeatureLevel.Fifth);
        _lost.Apply(_applier, Engine, new Entry(position, EntryKind.Command, command.Encode().Fill(0, 0, 0), stamp));
    }
}
