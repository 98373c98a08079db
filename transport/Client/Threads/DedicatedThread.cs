namespace DEngine.Threads;

/// <summary>Runs work on a dedicated thread. It is for work that may block, and that must start even if the thread pool is blocked.</summary>
internal static class DedicatedThread
{
    public static Task<T> RunAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public static Task RunAsync(Action work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>
    /// Runs work on the thread pool, and on a dedicated thread only if the pool is blocked. It is for work that is too frequent to get a thread each time.
    /// </summary>
    public static async Call<T> RunOnPoolOrThreadAsync<T>(Func<T> work)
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

    /// <summary>Starts a thread that does not inherit the caller's execution context, and does not keep the process alive.</summary>
    public static void Start(string name, ThreadStart work) => new Thread(work) { IsBackground = true, Name = name }.UnsafeStart();
}
