using System.Globalization;
using DEngine.Core.Members;
using DEngine.Engine;
using DEngine.Network.Access;

namespace DEngine;

public sealed partial class EmbeddedEngine
{
    private static readonly TimeSpan UpgradePause = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Ends an update of the cluster: once every member runs the new version, the log may hold what is new in it. Until then the nodes can be updated one by
    /// one, and go back to the version before. Older versions cannot join or start with this data afterwards. May be repeated.
    /// </summary>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>The feature level of the cluster, which is the newest that every member knows; the log names members that hold it back. Example: 0.2.</returns>
    /// <exception cref="InvalidRequestException">This node does not lead, or a member is silent.</exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">It is not committed in time, <see cref="EngineServices.RequestTimeout"/>. Ask again.</exception>
    public Task<string> UpgradeAsync(CancellationToken cancellationToken = default) => UpgradeAsync(by: null, cancellationToken);

    internal async Task<string> UpgradeAsync(Administrator? by, CancellationToken cancellationToken)
    {
        TimeSpan deadline = _clock.Now + _services.RequestTimeout;
        while (true)
        {
            (MembershipStatus status, Membership members) = await RaiseFeatureLevelAsync(by, cancellationToken).ConfigureAwait(false);
            if (status == MembershipStatus.Unchanged)
            {
                LevelLog.NameOlderMembers(_log, NodeId, members);
                return members.Level.ToString();
            }

            if (status == MembershipStatus.NotLeader)
                throw new InvalidRequestException(string.Create(CultureInfo.InvariantCulture, $"Node {NodeId} does not lead the cluster. Ask the leader."));
            if (status == MembershipStatus.NotCaughtUp)
                throw new InvalidRequestException("A member is silent, so the version that it will run is not known. Start it with the new version, and ask again.");
            if (_clock.Now >= deadline) throw new UnknownOutcomeException("The new feature level is not committed in time. Ask again.");
            await Task.Delay(UpgradePause, cancellationToken).ConfigureAwait(false);
        }
    }

    private Task<(MembershipStatus Status, Membership Members)> RaiseFeatureLevelAsync(Administrator? by, CancellationToken cancellationToken) =>
        AskLoopAsync(by, static (node, now) => (node.Raft.RaiseFeatureLevel(now, out _), node.Raft.Membership), cancellationToken);
}
