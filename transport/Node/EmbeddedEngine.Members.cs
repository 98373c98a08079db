using DEngine.Engine;

namespace DEngine;

/// <content>Admin requests for the membership, the feature level and data loss.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>
    /// Adds a running node to the cluster as a learner, or updates the address of a member that has moved. A node whose own configuration lists it as a learner
    /// joins automatically, unless it was removed. You can call this method on any node, and it is safe to retry.
    /// </summary>
    /// <param name="node">The node ID, which is 1 or greater.</param>
    /// <param name="address">
    /// The node's address as HOST:PORT, matching its own configuration, or null to use the address that it reported to the leader.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the wait, but not the operation.</param>
    /// <returns>True if the cluster was changed; false if it was already in the requested state.</returns>
    /// <exception cref="InvalidRequestException">
    /// The request was rejected, or could not be carried out in time. Nothing was changed, and the message says what to do.
    /// </exception>
    /// <exception cref="NoLeaderException">No leader responded within <see cref="EngineServices.RequestTimeout"/>. Nothing was changed.</exception>
    /// <exception cref="NotReadyException">This node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">The operation may have been carried out, or may still be. Retry it.</exception>
    public Task<bool> JoinMemberAsync(uint node, string? address = null, CancellationToken cancellationToken = default) =>
        Parts.Members.ExecuteAsync(by: null, MembershipAdmin.CreateJoinRequest(node, address), cancellationToken);

    /// <summary>
    /// Promotes a learner to a voter. The learner must have caught up with the leader. You can call this method on any node, and it is safe to retry.
    /// </summary>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> PromoteMemberAsync(uint node, CancellationToken cancellationToken = default) => ChangeMembersAsync([node], [], cancellationToken);

    /// <summary>
    /// Removes a member, which cannot rejoin until you call <see cref="JoinMemberAsync"/>. If the member is the leader, it transfers leadership first. You can
    /// call this method on any node, and it is safe to retry.
    /// </summary>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> RemoveMemberAsync(uint node, CancellationToken cancellationToken = default) => ChangeMembersAsync([], [node], cancellationToken);

    /// <summary>Promotes and removes several nodes in one atomic membership change. You can call this method on any node, and it is safe to retry.</summary>
    /// <param name="promote">The IDs of the learners to promote, at most 16.</param>
    /// <param name="remove">The IDs of the members to remove, at most 16.</param>
    /// <param name="cancellationToken">A token that cancels the wait, but not the operation.</param>
    /// <returns>True if the cluster was changed; false if it was already in the requested state.</returns>
    /// <exception cref="InvalidRequestException">
    /// The request was rejected, or could not be carried out in time. Nothing was changed, and the message says what to do.
    /// </exception>
    /// <exception cref="NoLeaderException">No leader responded within <see cref="EngineServices.RequestTimeout"/>. Nothing was changed.</exception>
    /// <exception cref="NotReadyException">This node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">The operation may have been carried out, or may still be. Retry it.</exception>
    public Task<bool> ChangeMembersAsync(IEnumerable<uint> promote, IEnumerable<uint> remove, CancellationToken cancellationToken = default) =>
        Parts.Members.ExecuteAsync(by: null, MembershipAdmin.CreateChangeRequest(promote, remove), cancellationToken);

    /// <summary>
    /// Makes the leader stop its leader services (hosted services that run only on the leader) and transfer leadership, and waits for the transfer to complete.
    /// You can call this method on any node, and it is safe to retry.
    /// </summary>
    /// <param name="target">The ID of the voter that should become the leader, or null to choose the healthiest voter that is up to date.</param>
    /// <param name="cancellationToken">A token that cancels the wait, but not the operation.</param>
    /// <returns>True if the cluster was changed; false if it was already in the requested state.</returns>
    /// <exception cref="InvalidRequestException">
    /// The request was rejected, or could not be carried out in time. Nothing was changed, and the message says what to do.
    /// </exception>
    /// <exception cref="NoLeaderException">No leader responded within <see cref="EngineServices.RequestTimeout"/>. Nothing was changed.</exception>
    /// <exception cref="NotReadyException">This node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">The operation may have been carried out, or may still be. Retry it.</exception>
    public Task<bool> TransferLeadershipAsync(uint? target = null, CancellationToken cancellationToken = default) =>
        Parts.Members.ExecuteAsync(by: null, MembershipAdmin.CreateTransferRequest(target), cancellationToken);

    /// <summary>
    /// Replaces a voter whose data directory was permanently wiped or swapped, and waits until it votes again. The old member is removed, and the node that now
    /// runs with its ID joins as a learner, catches up and is promoted. Call this method on the leader; a retry resumes the replacement, even on a new leader.
    /// </summary>
    /// <param name="node">The ID of the voter. It must be running on its new data directory, at its configured address.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <exception cref="InvalidRequestException">
    /// This node is not the leader, the member does not exist or rejects this node, the member still has its original data directory, its directory must be
    /// emptied first, or removing the old member now would lose the quorum.
    /// </exception>
    /// <exception cref="NoLeaderException">This node is no longer the leader. Retry on the new leader, which resumes the replacement.</exception>
    /// <exception cref="NotReadyException">The member did not respond and nothing was changed, or this node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The replacement did not complete within <see cref="EngineServices.RequestTimeout"/>, because catching up can take longer. Retry to resume it.
    /// </exception>
    public Task ReplaceMemberAsync(uint node, CancellationToken cancellationToken = default) =>
        Parts.Members.ReplaceMemberAsync(by: null, node, cancellationToken);

    /// <summary>
    /// Completes a rolling upgrade by raising the cluster's feature level (its data format version), once every member runs the new DEngine release. Before
    /// this call, nodes can be updated one at a time and rolled back; afterwards, older releases cannot join the cluster or start with its data. Call this
    /// method on the leader; it is safe to retry.
    /// </summary>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <returns>
    /// The cluster's feature level, such as 0.2, which is the highest level that every member supports. The node logs which members prevent a higher one.
    /// </returns>
    /// <exception cref="InvalidRequestException">This node is not the leader, or a member is not responding.</exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The new level was not committed within <see cref="EngineServices.RequestTimeout"/>. Retry the call.
    /// </exception>
    public async Task<string> UpgradeAsync(CancellationToken cancellationToken = default) =>
        (await Parts.Members.UpgradeAsync(by: null, cancellationToken).ConfigureAwait(false)).Level.ToString();

    /// <summary>
    /// Makes this node, which has lost log entries that it acknowledged, continue with the remaining data, even though acknowledged writes may be lost. Use
    /// this when a majority of the voters has lost such entries, and some voters or their data cannot be brought back. Call it on a majority of the voters,
    /// including the one with the longest log.
    /// </summary>
    /// <param name="giveUp">The IDs of permanently lost nodes that have longer logs. A longer log is discarded only if its node is listed here.</param>
    /// <param name="cancellationToken">A token that cancels the wait.</param>
    /// <exception cref="InvalidRequestException">
    /// This node is not recovering or is not a recognized member (see <see cref="EngineStatus.MembershipState"/>), a longer log would be
    /// discarded, or the cluster would continue with an empty store (see <see cref="AcceptEmptyStoreAsync"/>). Nothing was changed.
    /// </exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<LossAcceptance> AcceptLossAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        Parts.Losses.AcceptAsync(by: null, new PendingLossAcceptance(giveUp), cancellationToken);

    /// <summary>
    /// Makes this node, which has lost log entries that it acknowledged, continue even if corruption has left no data at all. In that case, the cluster
    /// continues with an empty key-value store.
    /// </summary>
    /// <inheritdoc cref="AcceptLossAsync(IEnumerable{uint}, CancellationToken)" path="/param"/>
    /// <exception cref="InvalidRequestException">
    /// This node is not recovering or is not a recognized member, or a longer log would be discarded. Nothing was changed.
    /// </exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<LossAcceptance> AcceptEmptyStoreAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        Parts.Losses.AcceptAsync(by: null, new PendingLossAcceptance(giveUp, MayEmptyStore: true), cancellationToken);

    /// <summary>
    /// Reports what would be lost if you called <c>AcceptLossAsync</c> now, to make this node continue without the acknowledged log entries that it has lost.
    /// This is a dry run, and changes nothing.
    /// </summary>
    /// <inheritdoc cref="AcceptEmptyStoreAsync" path="/param|/exception"/>
    public Task<LossAcceptance> PreviewLossAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        Parts.Losses.AcceptAsync(by: null, new PendingLossAcceptance(giveUp, IsDryRun: true), cancellationToken);
}
