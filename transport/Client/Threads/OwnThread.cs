namespace DEngine.Threads;

/// <summary>For work that may block, and must start although the pool is blocked.</summary>
internal static class OwnThread
{
    public static Task<T> RunAsync<T>(Func<T> work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public static Task RunAsync(Action work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>For work that is too frequent for a thread each: it gets one only if the pool is blocked.</summary>
    public static async Call<T> RunUnlessPoolDoesAsync<T>(Func<T> work)
    {
        var outcome = new CallSource<T>();
        int takers = 0;
        using IDisposable blocked = PoolProbe.WhileBlocked(() => _ = Take() ? RunAsync(Run) : null);
        ThreadPool.QueueUserWorkItem(_ =>
        {
            if (Take()) Run();
        });
        return await outcome.Call;

        bool Take() => Interlocked.Exchange(ref takers, 1) == 0;

        void Run()
        {
            try
            {
                outcome.Complete(work());
            }
            catch (Exception error)
            {
                outcome.Fail(error);
            }
        }
    }

    /// <summary>The thread has none of its starter's execution context, and does not keep the process alive.</summary>
    public static void Start(string name, ThreadStart work) => new Thread(work) { IsBackground = true, Name = name }.UnsafeStart();
}
