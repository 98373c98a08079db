using DEngine.Engine;

namespace DEngine;

/// <content>An operator's orders about members, the feature level and a loss.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>
    /// Adds a running node as a learner, or gives a member that has moved its new address. A node whose own configuration lists it as a learner needs this only
    /// after it was removed. Any node takes this order and those below, and each may be repeated.
    /// </summary>
    /// <param name="node">Its number, 1 and up.</param>
    /// <param name="address">HOST:PORT as in the node's own configuration; null: the address that it has told the leader.</param>
    /// <param name="cancellationToken">Stops the waiting, not the order.</param>
    /// <returns>False: it was so already.</returns>
    /// <exception cref="InvalidRequestException">Refused, or not possible in time. Nothing was changed; the message says what to do.</exception>
    /// <exception cref="NoLeaderException">No leader answered within <see cref="EngineServices.RequestTimeout"/>. Nothing was changed.</exception>
    /// <exception cref="NotReadyException">This node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">It may have been done, or may still be. Ask again.</exception>
    public Task<bool> JoinMemberAsync(uint node, string? address = null, CancellationToken cancellationToken = default) =>
        Parts.Members.OrderAsync(by: null, MemberOrders.JoinOrder(node, address), cancellationToken);

    /// <summary>Makes a learner that has caught up a voter.</summary>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> PromoteMemberAsync(uint node, CancellationToken cancellationToken = default) => ChangeMembersAsync([node], [], cancellationToken);

    /// <summary>Removes a member, which stays out until <see cref="JoinMemberAsync"/>. A leader hands over first.</summary>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> RemoveMemberAsync(uint node, CancellationToken cancellationToken = default) => ChangeMembersAsync([], [node], cancellationToken);

    /// <summary>Promotes and removes several nodes in one change: all of it, or nothing.</summary>
    /// <param name="promote">Learners, 16 at most.</param>
    /// <param name="remove">Members, 16 at most.</param>
    /// <param name="cancellationToken">Stops the waiting, not the order.</param>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> ChangeMembersAsync(IEnumerable<uint> promote, IEnumerable<uint> remove, CancellationToken cancellationToken = default) =>
        Parts.Members.OrderAsync(by: null, MemberOrders.ChangeOrder(promote, remove), cancellationToken);

    /// <summary>Has the leader end its leader services and hand leadership over, and waits until that has happened.</summary>
    /// <param name="target">A voter; null for the one that is furthest along among those that answer.</param>
    /// <param name="cancellationToken">Stops the waiting, not the order.</param>
    /// <inheritdoc cref="JoinMemberAsync"/>
    public Task<bool> TransferLeadershipAsync(uint? target = null, CancellationToken cancellationToken = default) =>
        Parts.Members.OrderAsync(by: null, MemberOrders.TransferOrder(target), cancellationToken);

    /// <summary>
    /// An operator's order for when the data directory of a voter was wiped or swapped for good: the member that the cluster knew is removed, and the node that
    /// is there now under its number joins as a learner, catches up and votes. Waits until it does. May be repeated, at any leader: it goes on where it was.
    /// </summary>
    /// <param name="node">The voter. It runs, on its new directory, at the address of the configuration.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">
    /// This node does not lead, there is no such member, it refuses this node, it is on the directory that the members know, that directory has to be emptied
    /// first, or the cluster cannot do without the old member now.
    /// </exception>
    /// <exception cref="NoLeaderException">This node leads no more. Ask the next leader: it goes on where this one was.</exception>
    /// <exception cref="NotReadyException">The member has not answered, and nothing was done; or this node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// It is not over in time, <see cref="EngineServices.RequestTimeout"/>; catching up may take longer. Ask again: it goes on where it was.
    /// </exception>
    public Task ReplaceMemberAsync(uint node, CancellationToken cancellationToken = default) =>
        Parts.Members.ReplaceMemberAsync(by: null, node, cancellationToken);

    /// <summary>
    /// Ends an update of the cluster: once every member runs the new version, the log may hold what is new in it. Until then the nodes can be updated one by
    /// one, and go back to the version before. Older versions cannot join or start with this data afterwards. May be repeated.
    /// </summary>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>The feature level of the cluster, which is the newest that every member knows; the log names members that hold it back. Example: 0.2.</returns>
    /// <exception cref="InvalidRequestException">This node does not lead, or a member is silent.</exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    /// <exception cref="UnknownOutcomeException">It is not committed in time, <see cref="EngineServices.RequestTimeout"/>. Ask again.</exception>
    public async Task<string> UpgradeAsync(CancellationToken cancellationToken = default) =>
        (await Parts.Members.UpgradeAsync(by: null, cancellationToken).ConfigureAwait(false)).Level.ToString();

    /// <summary>
    /// An operator's order for when a majority of the voters lacks what it acknowledged and not all of them can be brought back: this node goes on with what
    /// there is, and acknowledged writes may be lost. Give it to a majority of the voters, the one with the longest log among them.
    /// </summary>
    /// <param name="giveUp">Nodes with longer logs that are gone for good. Without their numbers here such logs are not given up.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="InvalidRequestException">
    /// Nothing has happened: this node is not recovering, does not count (<see cref="EngineStatus.Standing"/>), a longer log would be given up, or the cluster
    /// would go on with an empty store (see <see cref="AcceptEmptyStoreAsync"/>).
    /// </exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<LossAcceptance> AcceptLossAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        Parts.Losses.OrderAsync(by: null, new LossOrder(giveUp), cancellationToken);

    /// <summary>Accepts a loss even if damage has left no data, so that the cluster goes on with an empty store.</summary>
    /// <inheritdoc cref="AcceptLossAsync(IEnumerable{uint}, CancellationToken)" path="/param"/>
    /// <exception cref="InvalidRequestException">Nothing has happened: this node is not recovering, does not count, or a longer log would be given up.</exception>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<LossAcceptance> AcceptEmptyStoreAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        Parts.Losses.OrderAsync(by: null, new LossOrder(giveUp, MayEmptyStore: true), cancellationToken);

    /// <summary>Says what accepting the loss would cost now, and changes nothing.</summary>
    /// <inheritdoc cref="AcceptEmptyStoreAsync" path="/param|/exception"/>
    public Task<LossAcceptance> PreviewLossAsync(IEnumerable<uint>? giveUp = null, CancellationToken cancellationToken = default) =>
        Parts.Losses.OrderAsync(by: null, new LossOrder(giveUp, IsDryRun: true), cancellationToken);
}
