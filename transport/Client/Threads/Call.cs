using System.Runtime.CompilerServices;

namespace DEngine.Threads;

/// <summary>
/// The awaitable result of a call that needs no thread pool thread. An <c>async Call</c> method that awaits it continues inline, on the thread that completes
/// it, so such a method must not block or run application code. Any other method that awaits it continues on the thread pool. Await or convert it only once.
/// </summary>
[AsyncMethodBuilder(typeof(CallBuilder<>))]
internal readonly struct Call<T> : ICriticalNotifyCompletion
{
    private readonly CallSource<T>? _source;
    private readonly T _result;

    public Call(T result) => _result = result;

    public Call(CallSource<T> source) => (_source, _result) = (source, default!);

    public bool IsCompleted => _source is null || _source.Task.IsCompleted;

    /// <summary>
    /// Converts the call to a task for the application. A thread that blocks on the task is woken without the thread pool, and continuations run on the thread
    /// pool.
    /// </summary>
    public static implicit operator ValueTask<T>(Call<T> call) => call._source is null ? new(call._result) : new(call._source.Task);

    public Task<T> AsTask() => _source?.Task ?? Task.FromResult(_result);

    /// <summary>Has no effect, because a call never continues in a captured context. It exists so that a call can be awaited like a task.</summary>
    public Call<T> ConfigureAwait(bool _) => this;

    public Call<T> GetAwaiter() => this;

    /// <summary>Blocks until the result is available.</summary>
    public T GetResult() => _source is null ? _result : _source.Task.GetAwaiter().GetResult();

    /// <summary>Like <see cref="GetResult"/>, but without spinning first. It suits a wait for a round trip by one of many threads.</summary>
    public T SleepUntilCompleted()
    {
        if (IsCompleted) return GetResult();
        object gate = new();
        ContinueInline(() =>
        {
            lock (gate) Monitor.Pulse(gate);
        });
        lock (gate)
        {
            while (!IsCompleted) Monitor.Wait(gate);
        }

        return GetResult();
    }

    /// <inheritdoc cref="CallSource{T}.ContinueWith"/>
    public void ContinueInline(Action continuation) => _source!.ContinueWith(continuation);

    public void OnCompleted(Action continuation) => AsTask().ConfigureAwait(false).GetAwaiter().OnCompleted(continuation);

    public void UnsafeOnCompleted(Action continuation)
    {
        if (continuation.Target is ICallMethod) ContinueInline(continuation);
        else AsTask().ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(continuation);
    }
}

/// <summary>Helper methods that create a <see cref="Call{T}"/>, for example from a task.</summary>
internal static class Call
{
    /// <summary>
    /// Wraps a task in a call that completes on the thread that completes the task, even if the task queues its continuations to the thread pool.
    /// </summary>
    public static Call<T> Of<T>(ValueTask<T> task)
    {
        if (task.IsCompletedSuccessfully) return new Call<T>(task.Result);
        var source = new CallSource<T>();
        _ = task.AsTask().ContinueWith(source.CompleteAs, CancellationToken.None, TaskContinuationOptions.HideScheduler, InlineScheduler.Scheduler);
        return source.Call;
    }

    /// <inheritdoc cref="Of{T}(ValueTask{T})"/>
    public static Call<T> Of<T>(Task<T> task) => Of(new ValueTask<T>(task));

    /// <summary>Completes when the task has finished, whatever its outcome.</summary>
    /// <returns>Whether the task succeeded.</returns>
    public static Call<bool> After(Task task)
    {
        var source = new CallSource<bool>();
        _ = task.ContinueWith(
            ended => source.Complete(ended.Exception is null && !ended.IsCanceled),
            CancellationToken.None, TaskContinuationOptions.HideScheduler, InlineScheduler.Scheduler);
        return source.Call;
    }

    /// <summary>
    /// Works like <see cref="Task.WaitAsync(CancellationToken)"/>, but without the thread pool, which that method needs if the task queues its continuations
    /// there.
    /// </summary>
    public static async Call<T> WaitAsync<T>(Task<T> task, CancellationToken cancellationToken)
    {
        var source = new CallSource<T>();
        _ = task.ContinueWith(source.CompleteAs, CancellationToken.None, TaskContinuationOptions.HideScheduler, InlineScheduler.Scheduler);
        using CancellationTokenRegistration leaving = cancellationToken.UnsafeRegister((_, token) => source.Fail(new OperationCanceledException(token)), null);
        return await source.Call;
    }

    /// <summary>Completes when the task has finished, whatever its outcome, or when the timeout has expired.</summary>
    public static async Call<bool> After(Task task, TimeSpan delay, TimeProvider time)
    {
        using var timeout = new CancellationTokenSource(delay, time);
        return await After(WaitAsync(After(task).AsTask(), timeout.Token).AsTask());
    }

    /// <exception cref="OperationCanceledException">The token canceled the delay.</exception>
    public static async Call<bool> PauseAsync(TimeSpan pause, TimeProvider time, CancellationToken cancellationToken) =>
        await After(Task.Delay(pause, time, cancellationToken)) ? true : throw new OperationCanceledException(cancellationToken);

    public static async Call<TResult> Map<T, TResult>(Call<T> call, Func<T, TResult> resultOf) => resultOf(await call);

    public static Call<T> Failed<T>(Exception error)
    {
        var source = new CallSource<T>();
        source.Fail(error);
        return source.Call;
    }

    private sealed class InlineScheduler : TaskScheduler
    {
        public static InlineScheduler Scheduler { get; } = new();

        protected override void QueueTask(Task task) => TryExecuteTask(task);

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => TryExecuteTask(task);

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }
}
