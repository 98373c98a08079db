using DEngine.Network.Access;

namespace DEngine.Network.Requests;

/// <summary>Who has sent a request, and for which key. Only a request that is sampled or logged is asked, so finding out may cost something.</summary>
internal interface IRequestSubject
{
    Caller Caller { get; }

    /// <summary>The first key of a transaction, or the start of a range. Empty: the request names none.</summary>
    ReadOnlySpan<byte> Key { get; }
}

/// <summary>A subject that is known already.</summary>
internal readonly struct KnownSubject(Caller caller, ReadOnlyMemory<byte> key = default) : IRequestSubject
{
    public Caller Caller => caller;

    public ReadOnlySpan<byte> Key => key.Span;
}
