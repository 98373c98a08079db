using DEngine.Core.Orders;
using DEngine.Core.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Makes administrators whose permissions change submit admin requests at every node that admits them. No leader may obey a user whose loss of the permission
/// was acknowledged earlier (A1). Unless authentication has been turned off, a directory that has required it must always require it, even after a data loss
/// (A2, A3).
/// </summary>
internal sealed class AdministratorChecker(SimulatedWorld world, RunPlan plan)
{
    private readonly List<Given> _open = [];

    /// <summary>
    /// The authentication rule that each directory remembers. It stands in for the directory's identity file, so that authentication causes no additional disk
    /// operations in a run.
    /// </summary>
    private readonly Dictionary<NodeIdentity, AuthRequirement> _remembered = [];

    private bool WasAuthenticationDisabled => world.Branches.All.Any(static branch => branch.Access.WasEverDisabled);

    public AuthRequirement RememberedBy(NodeIdentity directory) => _remembered.GetValueOrDefault(directory);

    /// <summary>
    /// Submits admin requests after a client's change of users or roles has been acknowledged. The requests change nothing, because they transfer leadership to
    /// the current leader.
    /// </summary>
    public void OnAcknowledged(CommittedStates branch, long index)
    {
        if (world.IsSettled || branch != world.States || world.LeaderOr(-1) is not (>= 0 and var leader)) return;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!node.IsResponsiveAt(world.Queue.Now) || node.IsInPass || node.IsStopping || node.HasForeignDirectory) continue;
            if (node.Node!.Authentication.GetAuthoritativeUsers(hasCaughtUp: false, isReauthorizedByLeader: true) is not { IsEnabled: true } permissions)
                continue;
            foreach (string user in branch.Access.EverAdministrators)
            {
                if (Admission.Of(permissions, new NamedCaller(user), StoreRequest.OfRoot("transfer")) is not { IsAllowed: true, Mark: var mark }) continue;
                if (branch.At(index).IsAdministrator(mark.LoginId) && user != AccessFields.Root) continue;
                if (!branch.At(index).IsAdministrator(mark.LoginId)) world.Contents.Add(Quantity.FormerAdministrators);
                TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMax * 4;
                _open.Add(new Given(node.SubmitAdminRequest(AdminRequest.Transfer(world.IdOf(leader)), timeout, mark), user, mark.LoginId, branch, index));
            }
        }
    }

    /// <summary>Checks the finished admin requests and the node's authentication state after each event at a node.</summary>
    public void Observe(SimulatedNode node, bool isPass)
    {
        for (int i = _open.Count - 1; i >= 0; i--)
        {
            if (_open[i].Pending.Result is not { } result) continue;
            Check(_open[i], result.Answer.Status);
            _open.RemoveAt(i);
        }

        if (!isPass || node.Node is not { Raft: var raft } running || (raft.AuthRequirement == default && _remembered.Count == 0)) return;
        AuthRequirement before = RememberedBy(raft.Identity);
        _remembered[raft.Identity] = raft.AuthRequirement;
        if (before.IsRequired && before.Root == raft.History.Root && !raft.LacksData
            && !running.Access.Published.IsEnabled && !node.HasForeignDirectory && !WasAuthenticationDisabled)
            throw new ViolationException($"AUTH {node.Id} required authentication, but now lets anyone in");
    }

    /// <summary>
    /// Returns a description of the failure if authentication should be enabled again but is not, or an empty string. Call it after the faults have ended.
    /// </summary>
    public string FindDisabledAuthentication() =>
        !world.States.Access.IsEnabled && !WasAuthenticationDisabled && world.LeaderOr(
            -1) is >= 0 and var leader && world.Nodes[leader].Node!.Raft.AuthRequirement.IsRequired
            ? "AUTH the leader knows that authentication was enabled, but its log leaves it disabled"
            : "";

    private void Check(Given given, AdminStatus status)
    {
        if (given.Branch != world.States || status is not (AdminStatus.Done or AdminStatus.Unauthenticated or AdminStatus.Denied)) return;
        for (long index = given.Index; index <= given.Branch.LastIndex; index++)
        {
            if (given.Branch.At(index).IsAdministrator(given.CredentialId) == (status == AdminStatus.Done)) return;
        }

        throw new ViolationException(
            $"AUTH an admin request of {given.User}, submitted after entry {given.Index} was acknowledged, gets the response {status}; the model disagrees");
    }

    private sealed record Given(PendingAdminRequest Pending, string User, long CredentialId, CommittedStates Branch, long Index);
}
