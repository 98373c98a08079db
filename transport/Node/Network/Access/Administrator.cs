namespace DEngine.Network.Access;

/// <summary>A caller from the network that has been admitted to administration. Each step that it causes on the loop judges it again.</summary>
/// <param name="Caller">Who it is.</param>
/// <param name="Operation">What it asks for, as the audit log names it.</param>
/// <param name="IsJudgedAgain">The request can take effect only at the leader. A backup and an accepted loss are this node's alone.</param>
/// <param name="HasCaughtUp">The node had applied all that was committed when the request came.</param>
internal sealed record Administrator(Caller Caller, string Operation, bool IsJudgedAgain, bool HasCaughtUp);
