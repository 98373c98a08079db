using System.Text;
using DEngine.Core.Nodes;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Workload;

/// <summary>
/// The credentials of one client: a password, and the token that it got for it. They are verified as a front end does, with the node's production
/// <see cref="CredentialSharing"/>. A token must stay valid at a node while it is in use there, and must expire everywhere once it is not in use.
/// </summary>
internal sealed class SimulatedCredentials(RunPlan plan, int client, string user) : ICaller
{
    private readonly long _lifetimeMs = 2 * (long)plan.Node.Raft.ElectionTimeoutMax.TotalMilliseconds;
    private readonly byte[] _password = Encoding.UTF8.GetBytes(user);
    private (CredentialProof Proof, UInt128? Key)? _token;

    /// <summary>The last use of the token, and the node that could renew it then, if any.</summary>
    private (Node? Renewer, long AtMs) _lastUse;
    private ulong _secretCount;

    /// <summary>Returns the credentials of a client, or null if it has none.</summary>
    public static SimulatedCredentials? Of(RunPlan plan, int client) =>
        plan.Workload.Inputs.HasCredentials && client % 4 != 3 ? new(plan, client, client % 2 == 0 ? AccessGenerator.User : AccessGenerator.Root) : null;

    /// <summary>Hashes a user's password, which is its name, with a single iteration.</summary>
    public static PasswordHash HashOf(string user, ref DeterministicRandom random) =>
        PasswordHash.Of(Encoding.UTF8.GetBytes(user), [.. BitConverter.GetBytes(random.NextUInt64()), .. new byte[sizeof(ulong)]], iterations: 1);

    /// <summary>Finds a follower that lacks a token key or a verified password that its leader has.</summary>
    public static string? FindUnshared(SimulatedWorld world)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var position) || world.Nodes[position].Node is not { CredentialSharing.Proofs.Count: > 0 } leader) return null;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || node.IsWitness || world.Network.IsCut(position, node.Position) || node.Node is not { } follower) continue;
            bool LacksPassword(CredentialProof proof) => proof.EndMs == CredentialProof.NoEnd
                && leader.Access.State.FindUserByLoginId(proof.LoginId) is not null && !follower.CredentialSharing.Proofs.Knows(proof);
            if (leader.Access.TokenKeys.All.Except(follower.Access.TokenKeys.All).Any() || leader.CredentialSharing.Proofs.All.Any(LacksPassword))
                return $"LIVE {node.Id} lacks credentials that its leader has";
        }

        return null;
    }

    public SimulatedCredentials OfOtherUser() => new(plan, -1 - client, user == AccessGenerator.Root ? AccessGenerator.User : AccessGenerator.Root);

    public CallerMark MarkIn(AccessState accessState) => accessState.FindUser(user) is { } account ? new(CallerKind.User, account.LoginId) : default;

    /// <summary>Presents the token to a node, and gets a new one if the node rejects it. A user without a password has a certificate instead.</summary>
    public void Authenticate(Node node)
    {
        if (node.Access.Published is not { IsEnabled: true } users || users.FindUser(user) is not { Password: { } hash } account) return;
        CredentialSharing sharing = node.CredentialSharing;
        if (_token is var (token, key) && token.LoginId == account.LoginId && (key is null || node.Access.TokenKeys.All.Contains(key.Value))
            && TryUse(node, token))
            return;
        var password = new CredentialProof(account.LoginId, hash.QuickHashOf(_password), CredentialProof.NoEnd);
        if (!sharing.Proofs.Knows(password))
        {
            if (!hash.Verifies(_password)) throw new ViolationException($"AUTH {node.Id} rejects the password of {user}");
            sharing.Add(password);
        }

        sharing.EnsureTokenKey(NewSecret());
        long nowMs = sharing.Proofs.UnixMs();
        (_token, _lastUse) = ((new CredentialProof(account.LoginId, NewSecret(), nowMs + _lifetimeMs), node.Access.TokenKeys.Current), (node, nowMs));
    }

    private UInt128 NewSecret() => new((ulong)client, ++_secretCount);

    private bool TryUse(Node node, CredentialProof token)
    {
        CredentialCache cache = node.CredentialSharing.Proofs;
        long nowMs = cache.UnixMs(), idleMs = nowMs - _lastUse.AtMs;
        bool renews = !node.Raft.Leader.IsNone;
        if (cache.RenewalOf(token, _lifetimeMs) is { } renewal && renews) node.CredentialSharing.Add(renewal);
        bool isValid = cache.IsValid(token, nowMs);
        if (isValid ? idleMs > _lifetimeMs * 1.1 : _lastUse.Renewer == node && idleMs < _lifetimeMs * 0.9)
        {
            throw new ViolationException(
                $"AUTH {node.Id} {(isValid ? "accepts" : "rejects")} a token with a lifetime of {_lifetimeMs} ms, {idleMs} ms after its last use");
        }

        if (isValid) _lastUse = (renews ? node : null, nowMs);
        return isValid;
    }
}
