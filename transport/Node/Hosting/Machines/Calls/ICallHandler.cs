namespace DEngine;

/// <summary>
/// Makes one type of a service's calls to the outside world, such as a payment. It runs on the leader, for many calls side by side, and gets each call at least
/// once. See docs/guides/calls.md.
/// </summary>
/// <typeparam name="TRequest">The type that the service calls with.</typeparam>
/// <typeparam name="TAnswer">What the service gets back. At most 256 KiB as JSON.</typeparam>
public interface ICallHandler<in TRequest, TAnswer> : ICallHandler<TRequest>
    where TRequest : ICall<TAnswer>
{
    /// <summary>Makes one attempt. If it throws a <see cref="CallFailedException"/>, the call has failed for good. After any other exception it is tried again.</summary>
    /// <param name="request">Of the call.</param>
    /// <param name="attempt">Has the key by which the other system recognises a repeat.</param>
    /// <param name="cancellationToken">Cancelled when the attempt has taken too long, the call is given up, or this node stops leading.</param>
    Task<TAnswer> CallAsync(TRequest request, CallAttempt attempt, CancellationToken cancellationToken);

    async Task<object?> ICallHandler<TRequest>.CallUntypedAsync(TRequest request, CallAttempt attempt, CancellationToken cancellationToken) =>
        await CallAsync(request, attempt, cancellationToken).ConfigureAwait(false);
}

/// <summary>Lets a handler be registered without naming the type of its answer. Implement <see cref="ICallHandler{TRequest, TAnswer}"/>.</summary>
/// <typeparam name="TRequest">The type that the service calls with.</typeparam>
public interface ICallHandler<in TRequest>
{
    internal Task<object?> CallUntypedAsync(TRequest request, CallAttempt attempt, CancellationToken cancellationToken);
}
