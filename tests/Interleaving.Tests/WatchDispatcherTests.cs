using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Store;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// Interleaves the loop, the dispatcher's task and readers. A reader waits for all its events, so a lost wake-up or event shows up as a deadlock.
/// </summary>
public sealed class WatchDispatcherTests(ITestOutputHelper output)
{
    private const int PreemptionsMax = 3;

    [Fact]
    public void The_first_watch_gets_each_change_once_whenever_it_opens() => TryOpening(node => node.Put("key"));

    [Fact]
    public void A_loop_that_signals_before_it_publishes_is_detected()
    {
        InterleavingException found = Assert.Throws<InterleavingException>(() => TryOpening(node =>
        {
            ((IStore)node.Store).OnChanged = null;
            node.Dispatcher.OnChanged();
            node.Put("key");
        }));
        Assert.Matches("^(all threads|the threads that are left) wait", found.InnerException?.Message);
    }

    [Fact]
    public void A_watch_that_opens_while_the_last_one_of_its_key_closes_misses_nothing() => Interleavings.TryAll(output, "a close beside an open", () =>
    {
        var node = new Node();
        OpenWatch leaving = node.Open();
        void CloseAndPut()
        {
            node.Dispatcher.Close(leaving);
            node.Put("key");
        }

        return new Trial([CloseAndPut, node.Dispatch, () => node.Read(node.Open(), 2)],
            () => Assert.True(node.IsUsed, "the timer runs for the watch that is left"));
    }, PreemptionsMax);

    [Fact]
    public void A_compaction_of_other_keys_changes_ends_no_watch() => Interleavings.TryAll(output, "a compaction", () =>
    {
        var node = new Node();
        OpenWatch watch = node.Open();
        void Loop()
        {
            node.Put("other");
            node.Put("other");
            node.Apply(new StoreCommand.Compact(3));
            node.Put("key");
        }

        return new Trial([Loop, node.Dispatch, () => node.Read(watch, 5)], () => { });
    }, PreemptionsMax - 1);

    [Fact]
    public void A_watch_that_opens_during_a_stop_is_rejected_or_woken() => Interleavings.TryAll(output, "a stop beside an open", () =>
    {
        var node = new Node();
        void Reader()
        {
            var watch = new OpenWatch(Node.Request, isRemote: false, TimeSpan.Zero);
            if (Record.Exception(() => node.Dispatcher.TryOpen(watch, countMax: 1)) is NotReadyException) return;
            while (!node.IsStopped) ExploredThreads.Await(watch.WaitAsync());
            node.Dispatcher.Close(watch);
        }

        return new Trial([node.Stop, Reader], () => Assert.Equal(0, node.Dispatcher.Count));
    });

    private void TryOpening(Action<Node> put) => Interleavings.TryAll(output, "an open beside two puts", () =>
    {
        var node = new Node();
        void Loop()
        {
            put(node);
            put(node);
        }

        return new Trial([Loop, node.Dispatch, () => node.Read(node.Open(), 2, 3)], () => { });
    }, PreemptionsMax);

    /// <summary>A store whose first change has revision 2.</summary>
    private sealed class Node
    {
        public static readonly WatchRequest Request = new("key", new KeyWatchOptions { FromRevision = 2 });

        private long _index = 1;

        public Node()
        {
            ((IStore)Store).Engine.OnSecondLevel(_index);
            Store.Publish(_index);
            Dispatcher = new(Store, isUsed => IsUsed = isUsed);
            ((IStore)Store).OnChanged = Dispatcher.OnChanged;
        }

        public KeyValueStore Store { get; } = new();

        public WatchDispatcher<ExploredThreads> Dispatcher { get; }

        public bool IsUsed { get; private set; }

        public bool IsStopped { get; private set; }

        public void Put(string key) => Apply(new StoreCommand.Transact(Txn.Do(Txn.Put(key, ""))));

        public void Apply(StoreCommand command)
        {
            ThreadSet.Step("publish");
            Store.Apply(new ApplyContext(++_index), command.Encode().Span, new ArrayBufferWriter<byte>());
            Store.Publish(_index);
        }

        public OpenWatch Open()
        {
            var watch = new OpenWatch(Request, isRemote: false, TimeSpan.Zero);
            Assert.True(Dispatcher.TryOpen(watch, countMax: 2));
            return watch;
        }

        public void Dispatch()
        {
            while (true)
            {
                ExploredThreads.Await(Dispatcher.Signal.WaitAsync());
                if (IsStopped) return;
                Dispatcher.Walk();
            }
        }

        /// <summary>Reads until it has as many batches as expected, checks their revisions, and then stops the node.</summary>
        public void Read(OpenWatch watch, params long[] revisions)
        {
            var cursor = new WatchCursor(Request);
            List<WatchBatch> batches = [];
            while (Dispatcher.Read(watch, cursor, batches) is var isBehind && batches.Count < revisions.Length)
            {
                if (!isBehind) ExploredThreads.Await(watch.WaitAsync());
            }

            Assert.Equal(revisions, batches.Select(batch => batch.Revision));
            Stop();
        }

        public void Stop()
        {
            ThreadSet.Step("stop");
            IsStopped = true;
            Dispatcher.Stop();
        }
    }
}
