namespace DEngine;

/// <summary>Another node leads than before, or none is known.</summary>
/// <param name="Leader">The leader now, or null while there is none.</param>
/// <param name="Term">This node's term now.</param>
public sealed record LeaderChange(LeaderInfo? Leader, long Term);
