namespace DEngine.Configuration.Section;

/// <summary>One value of the application's configuration.</summary>
/// <param name="Name">As its source spells it: <c>DEngine:Cluster:NodeId</c> or <c>DENGINE__CLUSTER__NODE_ID</c>.</param>
/// <param name="Text">The value.</param>
/// <param name="Rank">The position of its source. A higher one overrides a lower one.</param>
internal sealed record SectionSetting(string Name, string Text, int Rank);
