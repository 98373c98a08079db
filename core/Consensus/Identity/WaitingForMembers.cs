using System.ComponentModel;
using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Identity;

/// <summary>An empty directory does not form a cluster, and waits for the members of one (Z6). Told once.</summary>
/// <param name="Member">A node that has greeted it as a member of a cluster; none: its options forbid it to form one.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WaitingForMembers(NodeId Member) : NodeEvent;
