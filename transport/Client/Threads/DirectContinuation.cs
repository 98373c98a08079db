using System.Runtime.CompilerServices;

namespace DEngine.Threads;

/// <summary>
/// Lets a caller continue on the thread pool thread that has delivered its response, which saves a lone caller the wake-up of a second thread. The
/// continuation is application code, so it runs only after the delivery has returned, and only if the thread has offered to run it.
/// </summary>
internal static class DirectContinuation
{
    [ThreadStatic]
    private static bool _isOffered;

    [ThreadStatic]
    private static Action? _accepted;

    /// <summary>Awaits a call like any other method, but accepts the offer of the thread that completes it.</summary>
    public static Awaiter<T> ContinueDirectly<T>(this Call<T> call) => new(call);

    /// <summary>
    /// Completes a call, and then runs at most one continuation. Call it on a thread pool thread that has nothing else to do, and holds no lock.
    /// </summary>
    public static void Offer<TState>(TState state, Action<TState> deliver)
    {
        _isOffered = true;
        deliver(state);
        (Action? continuation, _accepted, _isOffered) = (_accepted, null, false);
        continuation?.Invoke();
    }

    private static void Schedule(Action continuation)
    {
        if (_isOffered) (_accepted, _isOffered) = (continuation, false);
        else ThreadPool.UnsafeQueueUserWorkItem(static action => action(), continuation, preferLocal: true);
    }

    internal readonly struct Awaiter<T>(Call<T> call) : ICriticalNotifyCompletion
    {
        public bool IsCompleted => call.IsCompleted;

        public Awaiter<T> GetAwaiter() => this;

        public T GetResult() => call.GetResult();

        public void OnCompleted(Action continuation) => call.OnCompleted(continuation);

        public void UnsafeOnCompleted(Action continuation) => call.ContinueInline(() => Schedule(continuation));
    }
}
