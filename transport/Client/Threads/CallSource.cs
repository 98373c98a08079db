using System.Runtime.CompilerServices;

namespace DEngine.Threads;

/// <summary>
/// Completes a <see cref="Call{T}"/>. Only the first completion has an effect. It runs the waiting <c>async Call</c> methods inline, and they may start further
/// requests, so do not hold a lock when you complete it. A source is never reused, so what one caller does with its task cannot affect another. Thread-safe.
/// </summary>
/// <remarks>The base class only saves an allocation. Do not use its completion methods, which would not resume a waiting method.</remarks>
internal class CallSource<T>() : TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    private static readonly Action CompletedSentinel = static () => { };

    private Action? _continuation;

    public Call<T> Call => new(this);

    public void Complete(T result)
    {
        if (TrySetResult(result)) Continue();
    }

    /// <summary>
    /// Fails the call in the same way as an async method that throws: an <see cref="OperationCanceledException"/> cancels the task, and keeps its message.
    /// </summary>
    public void Fail(Exception error)
    {
        if (error is OperationCanceledException)
        {
            var cancelled = AsyncTaskMethodBuilder<T>.Create();
            cancelled.SetException(error);
            CompleteAs(cancelled.Task);
        }
        else if (TrySetException(error))
        {
            Continue();
        }
    }

    public void CompleteAs(Task<T> ended)
    {
        if (TrySetFromTask(ended)) Continue();
    }

    /// <summary>Registers the continuation, or runs it inline if the call has completed in the meantime. A task would queue it to the thread pool.</summary>
    public void ContinueWith(Action continuation)
    {
        if (Interlocked.CompareExchange(ref _continuation, continuation, null) is not null) continuation();
    }

    /// <summary>
    /// Runs the continuation. One completion may trigger the next, as among the waiters of a lock, so it moves to a new thread when the stack is running out.
    /// </summary>
    private void Continue()
    {
        if (Interlocked.Exchange(ref _continuation, CompletedSentinel) is not { } continuation) return;
        if (RuntimeHelpers.TryEnsureSufficientExecutionStack()) continuation();
        else DedicatedThread.Start("dengine-calls", continuation.Invoke);
    }
}
