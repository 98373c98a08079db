namespace DEngine.Storage;

/// <summary>What a refused start advises. The directory may have the only copy of the data, and a node that does not start cannot know.</summary>
internal static class ResetAdvice
{
    public const string Text =
        "Keep a copy of the directory. If the other members have a leader, they have the data too: empty the directory ('dengine reset', with the node's "
        + "configuration), see that its cluster.initial_cluster lists the other voters, start it, and say 'dengine replace N', N being its number. "
        + "If they have none, or there is no other member, empty nothing: "
        + "save the data with 'dengine snapshot save FILE --data-dir DIRECTORY'. If that is refused, add --salvage, which leaves out what is lost. See "
        + "\"If a node refuses to start\" in docs/operating/recovery.md.";
}
