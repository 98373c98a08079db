namespace DEngine.Configuration.Section;

/// <summary>One value of the application's configuration.</summary>
/// <param name="Name">The setting's name as its source spells it, such as <c>DEngine:Cluster:NodeId</c> or <c>DENGINE__CLUSTER__NODE_ID</c>.</param>
/// <param name="Text">The value.</param>
/// <param name="Rank">The position of the setting's source among the providers. A higher rank overrides a lower one.</param>
internal sealed record SectionSetting(string Name, string Text, int Rank);
