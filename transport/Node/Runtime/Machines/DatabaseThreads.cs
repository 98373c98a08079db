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

    [ThreadStatic]
    private static bool _isCurrent;

    private readonly Dictionary<string, Worker> _workers = [];

    /// <summary>Whether the calling thread is a database's.</summary>
    public static bool IsCurrent => _isCurrent;

    public void Submit(StepBatch batch) => WorkerOf(batch).Submit(batch);

    public bool Wait(StepBatch batch, TimeSpan? timeout) => WorkerOf(batch).Wait(batch, timeout);

    /// <summary>Aborts the running batches, and lets the threads end. Disposing of the state machines waits for those batches.</summary>
    public void Stop()
    {
        lock (_workers)
        {
            foreach (Worker worker in _workers.Values) worker.Stop();
        }
    }

    private Worker WorkerOf(StepBatch batch)
    {
        lock (_workers)
        {
            if (_workers.TryGetValue(batch.Name, out Worker? worker)) return worker;
            _workers[batch.Name] = worker = new Worker(onDone);
            NodeThread.Create($"dengine-database-{node}-{batch.Name}", worker.Run).UnsafeStart();
            return worker;
        }
    }

    private sealed class Worker(Action onDone)
    {
        private readonly object _gate = new();

        /// <summary>The batch that has been submitted and is not done, or null if there is none.</summary>
        private StepBatch? _batch;
        private long _submittedAt;
        private bool _isStopped;

        public void Submit(StepBatch batch)
        {
            lock (_gate)
            {
                (_batch, _submittedAt) = (batch, Stopwatch.GetTimestamp());
                Monitor.PulseAll(_gate);
            }
        }

        public bool Wait(StepBatch batch, TimeSpan? timeout)
        {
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

        public void Run()
        {
            _isCurrent = true;
            long startedAt = 0;
            Func<bool> isLate = () => Stopwatch.GetElapsedTime(startedAt) >= BatchTime;
            while (Take() is { } batch)
            {
                startedAt = Stopwatch.GetTimestamp();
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
                return _batch;
            }
        }
    }
}
