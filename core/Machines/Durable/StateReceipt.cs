namespace DEngine;

/// <summary>
/// The engine's record of one group of changes to an <see cref="IDurableStateMachine"/>, which stores it atomically with that group. After a restart, the
/// receipts prove that the files match the log, and provide the replies for retried commands.
/// </summary>
/// <param name="Number">The receipt's number. The receipts of a directory are numbered 1, 2, 3 and so on.</param>
/// <param name="Bytes">The opaque content, of up to about 1 MiB. It is valid only during the call that passes the receipt.</param>
/// <param name="DeleteBefore">The receipts with a lower number than this are no longer needed, and should be deleted. The others must be kept.</param>
public readonly record struct StateReceipt(long Number, ReadOnlyMemory<byte> Bytes, long DeleteBefore);
