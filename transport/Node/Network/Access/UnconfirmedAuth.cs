using DEngine.Protocol.Access;

namespace DEngine.Network.Access;

/// <summary>
/// The errors of a node that cannot confirm that its users are current. Each includes what the node's own data says, because during a quorum loss no other
/// node can respond either, and the operator has to recognize a mistyped password.
/// </summary>
internal static class UnconfirmedAuth
{
    public static NotReadyException ForCaller(AccessCheckResult result) =>
        Create(result == AccessCheckResult.Denied ? "the caller's roles do not allow the request" : "the credentials are not valid");

    public static NotReadyException ForPassword() => Create("the user name or password does not match");

    private static NotReadyException Create(string finding) => new(
        "This node cannot tell whether the caller is authorized, because it cannot confirm with a leader that its data is current. "
        + $"According to that data, which may be outdated or empty, {finding}. "
        + "Nothing was done. Use another node, or retry.");
}
