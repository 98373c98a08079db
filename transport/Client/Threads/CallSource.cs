using System.Runtime.CompilerServices;

namespace DEngine.Threads;

/// <summary>
/// Completes a <see cref="Call{T}"/>; the first completion counts. It runs the <c>async Call</c> methods that wait, and they may start further requests: so hold
/// no lock. It is never used again, so what a caller does with its task reaches no other. Any thread.
/// </summary>
/// <remarks>The base class only saves an allocation. Its own ways to complete would leave a waiting method behind.</remarks>
internal class CallSource<T>() : TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    private static readonly Action Over = static () => { };

    private Action? _continuation;

    public Call<T> Call => new(this);

    public void Complete(T result)
    {
        if (TrySetResult(result)) Continue();
    }

    /// <summary>As an async method that throws: an <see cref="OperationCanceledException"/> cancels the task, and keeps its message.</summary>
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

    /// <summary>Runs it here if the call has completed meanwhile; a task would send it to the pool.</summary>
    public void ContinueWith(Action continuation)
    {
        if (Interlocked.CompareExchange(ref _continuation, continuation, null) is not null) continuation();
    }

    /// <summary>One completion may cause the next, as among the waiters of a lock. However long that chain is, the stack must last.</summary>
    private void Continue()
    {
        if (Interlocked.Exchange(ref _continuation, Over) is not { } continuation) return;
        if (RuntimeHelpers.TryEnsureSufficientExecutionStack()) continuation();
        else OwnThread.Start("dengine-calls", continuation.Invoke);
    }
}
