using System.Runtime.ExceptionServices;
using DEngine.Core.Persistence;
using DEngine.Runtime.Threads;
using DEngine.Threads;

namespace DEngine.Runtime.Disk;

/// <summary>The thread that syncs a memory-first log. It starts with the first sync.</summary>
/// <param name="name">The name of the thread.</param>
/// <param name="onDone">Called on the sync thread after each sync.</param>
internal sealed class SyncThread(string name, Action onDone) : ISyncThread
{
    private readonly Submissions<Action, RealThreads> _syncs = new();
    private readonly Gate<RealThreads> _done = new();
    private Thread? _thread;
    private ExceptionDispatchInfo? _failure;
    private volatile bool _isDone = true;

    public bool IsDone => _isDone;

    public void Begin(Action sync)
    {
        _thread ??= Start();
        _isDone = false;
        _syncs.Submit(sync);
    }

    public void Wait()
    {
        using (_done.Hold())
        {
            while (!_isDone) _done.Wait(TimeSpan.FromHours(1));
        }

        _failure?.Throw();
    }

    /// <summary>Ends the thread after the sync in progress, so that the log's files can be closed.</summary>
    public void Stop()
    {
        _syncs.Stop();
        _thread?.Join();
    }

    private Thread Start()
    {
        Thread thread = NodeThread.Create(name, Run);
        thread.Start();
        return thread;
    }

    private void Run()
    {
        for (bool isStopping = false; !isStopping;)
        {
            foreach (Action sync in _syncs.Take(static () => TimeSpan.MaxValue, out isStopping)) Run(sync);
        }
    }

    private void Run(Action sync)
    {
        try
        {
            sync();
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            _failure = ExceptionDispatchInfo.Capture(error);
        }

        using (_done.Hold())
        {
            _isDone = true;
            _done.Wake();
        }

        onDone();
    }
}
