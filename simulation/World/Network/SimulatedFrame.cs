using DEngine.Protocol.Identity;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.World.Network;

/// <summary>
/// A frame in transit, together with the sender's directory stamp at the time of sending. A delayed copy therefore describes the sender as it was then.
/// </summary>
/// <param name="Bytes">The frame.</param>
/// <param name="Sender">The sender's data directory when the frame was sent.</param>
/// <param name="IsForged">Whether the frame is one that no correct node would send.</param>
internal sealed record SimulatedFrame(byte[] Bytes, SenderDirectory Sender, bool IsForged = false);

/// <summary>Describes a sender's data directory. One instance is shared by all frames for as long as the directory stays the same.</summary>
/// <param name="Stamp">The stamp with which the node describes the directory.</param>
/// <param name="Incarnation">The directory's current incarnation.</param>
internal sealed record SenderDirectory(DirectoryStamp Stamp, DirectoryIncarnation? Incarnation);
