using DEngine.Network.Access;

namespace DEngine.Network.Requests;

/// <summary>
/// Provides the caller and the key of a request. They are read only for a request that is sampled or logged, so they need not be cheap to compute.
/// </summary>
internal interface IRequestSubject
{
    Caller Caller { get; }

    /// <summary>The first key of a transaction, or the start of a range. It is empty if the request names no key.</summary>
    ReadOnlySpan<byte> Key { get; }
}

/// <summary>A request subject whose caller and key are already known.</summary>
internal readonly struct KnownSubject(Caller caller, ReadOnlyMemory<byte> key = default) : IRequestSubject
{
    public Caller Caller => caller;

    public ReadOnlySpan<byte> Key => key.Span;
}
