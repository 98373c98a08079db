using DEngine.Core.EventLoop;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.Disk;
using DEngine.Runtime.EventLoop;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

public sealed class DiskWorkerTests(ITestOutputHelper output)
{
    /// <summary>
    /// The loop has two batches, like a node's spare batches, and reuses each as soon as its ticket returns. The log must get every batch as it was
    /// submitted, and all of them before the stop completes.
    /// </summary>
    [Fact]
    public void A_batch_is_written_as_it_was_submitted_and_before_it_is_used_again() =>
        Interleavings.TryAll(output, "a loop with two batches and the disk", () =>
    {
        var log = new RecordingLog();
        var inbox = new Inbox<ExploredThreads>(100, 100);
        Exception? failure = null;
        var worker = new DiskWorker<ExploredThreads>(
            log, new LogWorkOptions(), "not started", ticket => inbox.Post(InboxItem.Persisted(ticket)), _ => { }, error => failure = error);
        void Loop()
        {
            var items = new InboxItem[1];
            var submitted = new Queue<PersistBatch>();
            var spares = new Stack<PersistBatch>([new PersistBatch(), new PersistBatch()]);
            for (long ticket = 1; ticket <= 3; ticket++)
            {
                if (spares.Count == 0)
                {
                    inbox.Take(items, TimeSpan.FromSeconds(1));
                    while (submitted.TryPeek(out PersistBatch? done) && done.Ticket <= (long)items[0].Id)
                    {
                        done.Reset();
                        spares.Push(submitted.Dequeue());
                    }
                }

                PersistBatch batch = spares.Pop();
                batch.Ticket = ticket;
                batch.HardState = new HardState(ticket, NodeId.None);
                submitted.Enqueue(batch);
                worker.Submit(batch);
            }

            worker.Stop();
        }

        return new Trial([Loop, worker.Run], () =>
        {
            Assert.Null(failure);
            Assert.Equal(["1", "2", "3", "end"], log.Written);
        });
    });

    private sealed class RecordingLog : ILogStorage
    {
        public List<string> Written { get; } = [];

        public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default) => new(default, LogPosition.Origin, IsNew: true, TornBytes: 0);

        public void Write(PersistBatch batch)
        {
            long ticket = batch.Ticket;
            ThreadSet.Step("write");
            Assert.Equal(ticket, batch.HardState?.Term);
            Written.Add($"{batch.Ticket}");
        }

        public void Sync()
        {
        }

        public void Finish() => Written.Add("end");

        public void Dispose()
        {
        }
    }
}
