namespace DEngine.Threads;

/// <summary>For work that may block, and must start although the pool is blocked.</summary>
internal static class OwnThread
{
    public static Task<T> RunAsync<T>(Func<T> work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public static Task RunAsync(Action work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>The thread has none of its starter's execution context, and does not keep the process alive.</summary>
    public static void Start(string name, ThreadStart work) => new Thread(work) { IsBackground = true, Name = name }.UnsafeStart();
}
