namespace DEngine;

/// <summary>
/// Makes one type of request to another system (an external call), such as a payment, on behalf of a service. The handler runs on the leader, is called
/// concurrently, and receives each call at least once. See docs/guides/calls.md.
/// </summary>
/// <typeparam name="TRequest">The type of the call's request.</typeparam>
/// <typeparam name="TAnswer">The type of the response that the service receives. A response can be at most 256 KiB as JSON.</typeparam>
public interface ICallHandler<in TRequest, TAnswer> : ICallHandler<TRequest>
    where TRequest : ICall<TAnswer>
{
    /// <summary>
    /// Makes one attempt at the external call. Throw <see cref="CallFailedException"/> to fail the call permanently. After any other exception, the call is
    /// retried.
    /// </summary>
    /// <param name="request">The call's request.</param>
    /// <param name="attempt">Information about this attempt, including the idempotency key by which the external system can recognize a retry.</param>
    /// <param name="cancellationToken">A token that is canceled when the attempt times out, the call is given up, or this node loses leadership.</param>
    Task<TAnswer> CallAsync(TRequest request, CallAttempt attempt, CancellationToken cancellationToken);

    async Task<object?> ICallHandler<TRequest>.CallUntypedAsync(TRequest request, CallAttempt attempt, CancellationToken cancellationToken) =>
        await CallAsync(request, attempt, cancellationToken).ConfigureAwait(false);
}

/// <summary>
/// Allows the handler of an external call to be registered without naming its response type. Implement <see cref="ICallHandler{TRequest, TAnswer}"/> instead of
/// this interface.
/// </summary>
/// <typeparam name="TRequest">The type of the call's request.</typeparam>
public interface ICallHandler<in TRequest>
{
    internal Task<object?> CallUntypedAsync(TRequest request, CallAttempt attempt, CancellationToken cancellationToken);
}
