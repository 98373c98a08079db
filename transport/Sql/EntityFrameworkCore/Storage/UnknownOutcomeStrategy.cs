using System.Runtime.ExceptionServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Hides an <see cref="UnknownOutcomeException"/> from the application's execution strategy, and throws it afterward. The write may still be applied, even
/// after a verification has not found it, so a retry could apply it twice.
/// </summary>
internal sealed class UnknownOutcomeStrategy(IExecutionStrategy inner) : IExecutionStrategy
{
    public bool RetriesOnFailure => inner.RetriesOnFailure;

    public TResult Execute<TState, TResult>(
        TState state, Func<DbContext, TState, TResult> operation, Func<DbContext, TState, ExecutionResult<TResult>>? verifySucceeded)
    {
        ExceptionDispatchInfo? unknown = null;
        TResult result = inner.Execute(state, Run, verifySucceeded);
        unknown?.Throw();
        return result;

        TResult Run(DbContext context, TState argument)
        {
            try
            {
                return operation(context, argument);
            }
            catch (Exception failure) when (IsUnknown(failure))
            {
                unknown = ExceptionDispatchInfo.Capture(failure);
                return default!;
            }
        }
    }

    public async Task<TResult> ExecuteAsync<TState, TResult>(
        TState state, Func<DbContext, TState, CancellationToken, Task<TResult>> operation,
        Func<DbContext, TState, CancellationToken, Task<ExecutionResult<TResult>>>? verifySucceeded, CancellationToken cancellationToken = default)
    {
        ExceptionDispatchInfo? unknown = null;
        TResult result = await inner.ExecuteAsync(state, RunAsync, verifySucceeded, cancellationToken).ConfigureAwait(false);
        unknown?.Throw();
        return result;

        async Task<TResult> RunAsync(DbContext context, TState argument, CancellationToken token)
        {
            try
            {
                return await operation(context, argument, token).ConfigureAwait(false);
            }
            catch (Exception failure) when (IsUnknown(failure))
            {
                unknown = ExceptionDispatchInfo.Capture(failure);
                return default!;
            }
        }
    }

    private static bool IsUnknown(Exception failure) => failure is UnknownOutcomeException or DbUpdateException { InnerException: UnknownOutcomeException };

    /// <summary>Wraps every strategy except the default one, which never retries.</summary>
    internal sealed class Factory(IExecutionStrategyFactory strategies) : IExecutionStrategyFactory
    {
        public IExecutionStrategy Create()
        {
            IExecutionStrategy strategy = strategies.Create();
            return strategy is NonRetryingExecutionStrategy ? strategy : new UnknownOutcomeStrategy(strategy);
        }
    }
}
