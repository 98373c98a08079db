using System.ComponentModel;

namespace DEngine.Protocol.Client;

/// <summary>The endpoints of a client: those that it was given, for good, and behind them the members that a node has named last.</summary>
/// <param name="given">At least one.</param>
/// <param name="isSamePlace">Whether two endpoints have the same address.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class EndpointList<TEndpoint>(IReadOnlyList<TEndpoint> given, Func<TEndpoint, TEndpoint, bool> isSamePlace)
{
    private TEndpoint[] _learned = [];

    public int Count => given.Count + _learned.Length;

    public TEndpoint this[int index] => index < given.Count ? given[index] : _learned[index - given.Count];

    /// <summary>A node has named the members. One that knows none yet takes none away.</summary>
    public void Learn(IReadOnlyCollection<TEndpoint> members, ClientRouter router)
    {
        if (members.Count == 0) return;
        _learned = [.. members.Where(member => !given.Any(endpoint => isSamePlace(endpoint, member)))];
        router.SetEndpoints(Count);
    }
}
