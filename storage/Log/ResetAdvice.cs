namespace DEngine.Storage;

/// <summary>
/// The advice in the error message of a node that cannot start. The directory may have the only copy of the data, and a node that does not start cannot know
/// whether it does.
/// </summary>
internal static class ResetAdvice
{
    public const string Text =
        "Keep a copy of the directory. If the other members have a leader, they also have the data: empty the directory ('dengine reset', with this node's "
        + "configuration), make sure that cluster.initial_cluster lists the other voters, start the node, and run 'dengine replace N', where N is the node ID. "
        + "If they have no leader, or there are no other members, do not empty the directory: save the data with "
        + "'dengine snapshot save FILE --data-dir DIRECTORY'. If that fails, add --salvage, which omits the lost data. See \"If a node refuses to start\" in "
        + "docs/operating/recovery.md.";
}
