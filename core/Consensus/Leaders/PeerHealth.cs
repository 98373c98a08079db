namespace DEngine.Core.Leaders;

/// <summary>What a node knows about a peer's ability to lead, apart from the peer's log. The default describes a healthy peer.</summary>
/// <param name="IsDisconnected">Whether the connection to the peer is down, which is known long before its responses are missed.</param>
/// <param name="IsDiskFull">Whether the peer has recently reported a full disk.</param>
/// <param name="UnavailableMachines">How many of the application's state machines are halted or missing on the peer.</param>
internal readonly record struct PeerHealth(bool IsDisconnected, bool IsDiskFull, int UnavailableMachines);
