using System.Diagnostics;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Runtime.Threads;

namespace DEngine.Runtime.Machines;

/// <summary>Runs the batches of each database on a thread of its own, which starts with the first batch. Thread-safe.</summary>
/// <param name="node">The node's ID, for the names of the threads.</param>
/// <param name="onDone">Wakes the event loop. It is called on a database's thread.</param>
internal sealed class DatabaseThreads(uint node, Action onDone) : IBatchPort
{
    /// <summary>A batch takes no further step after this time. It is long compared with a commit, and short for the callers that wait for it.</summary>
    private static readonly TimeSpan BatchTime = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// A replica that no caller uses begins a batch at most this often. Each commit writes several pages, so a standby that committed every small write would
    /// write many times as much as it needs to.
    /// </summary>
    private static readonly TimeSpan StandbyInterval = TimeSpan.FromMilliseconds(4);

    /// <summary>A replica is a standby if no caller has used it for this long.</summary>
    private static readonly TimeSpan StandbyAfter = TimeSpan.FromSeconds(1);

    [ThreadStatic]
    private static bool _isCurrent;

    private readonly Dictionary<string, Worker> _workers = [];

    /// <summary>Whether the calling thread is a database's.</summary>
    public static bool IsCurrent => _isCurrent;

    public void Submit(StepBatch batch) => WorkerOf(batch.Name).Submit(batch);

    /// <summary>Returns the action that a caller of a database invokes before each request, so that the replica delays no batch.</summary>
    public Action OnCallOf(string name) => WorkerOf(name).OnCall;

    public bool Wait(StepBatch batch, TimeSpan? timeout) => WorkerOf(batch.Name).Wait(batch, timeout);

    /// <summary>Aborts the running batches, and lets the threads end. Disposing of the state machines waits for those batches.</summary>
    public void Stop()
    {
        lock (_workers)
        {
            foreach (Worker worker in _workers.Values) worker.Stop();
        }
    }

    private Worker WorkerOf(string name)
    {
        lock (_workers) return _workers.TryGetValue(name, out Worker? worker) ? worker : _workers[name] = new Worker($"dengine-database-{node}-{name}", onDone);
    }

    private sealed class Worker(string threadName, Action onDone)
    {
        private readonly object _gate = new();

        /// <summary>The batch that has been submitted and is not done, or null if there is none.</summary>
        private StepBatch? _batch;
        private long _submittedAt, _startedAt, _calledAt;
        private bool _hasThread, _isStopped;

        public void Submit(StepBatch batch)
        {
            lock (_gate)
            {
                if (!_hasThread) NodeThread.Create(threadName, Run).UnsafeStart();
                (_batch, _submittedAt, _hasThread) = (batch, Stopwatch.GetTimestamp(), true);
                Monitor.PulseAll(_gate);
            }
        }

        public void OnCall()
        {
            // Most calls only read the time, so that concurrent callers do not contend.
            if (Stopwatch.GetElapsedTime(Volatile.Read(ref _calledAt)) < StandbyAfter / 2) return;
            lock (_gate)
            {
                Volatile.Write(ref _calledAt, Stopwatch.GetTimestamp());
                Monitor.PulseAll(_gate);
            }
        }

        public bool Wait(StepBatch batch, TimeSpan? timeout)
        {
            OnCall();
            lock (_gate)
            {
                while (!batch.IsDone)
                {
                    TimeSpan? left = timeout - Stopwatch.GetElapsedTime(_submittedAt);
                    if (left <= TimeSpan.Zero) return false;
                    Monitor.Wait(_gate, left ?? Timeout.InfiniteTimeSpan);
                }

                return true;
            }
        }

        public void Stop()
        {
            lock (_gate)
            {
                _isStopped = true;
                _batch?.Abort();
                Monitor.PulseAll(_gate);
            }
        }

        private void Run()
        {
            _isCurrent = true;
            Func<bool> isLate = () => Stopwatch.GetElapsedTime(_startedAt) >= BatchTime;
            while (Take() is { } batch)
            {
                _startedAt = Stopwatch.GetTimestamp();
                batch.Run(isLate);
                lock (_gate)
                {
                    _batch = null;
                    batch.MarkDone();
                    Monitor.PulseAll(_gate);
                }

                onDone();
            }
        }

        /// <returns>Null if the thread should end.</returns>
        private StepBatch? Take()
        {
            lock (_gate)
            {
                while (_batch is null && !_isStopped) Monitor.Wait(_gate);
                TimeSpan early = StandbyInterval - Stopwatch.GetElapsedTime(_startedAt);
                if (early > TimeSpan.Zero && !_isStopped && Stopwatch.GetElapsedTime(_calledAt) > StandbyAfter) Monitor.Wait(_gate, early);
                return _batch;
            }
        }
    }
}
